namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>A change of the <see cref="WriteQueue"/>. Its outcome is <see cref="Verdict.Done"/> if that turn is then the head.</summary>
internal sealed record LockRequest(LockAction Action, Turn Turn) : Request;

/// <summary>The methods of <see cref="WriteQueue"/>. The numbers are stored.</summary>
internal enum LockAction : byte
{
    Join = 1,
    Renew = 2,
    Leave = 3,
    Evict = 4,
}
