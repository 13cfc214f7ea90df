namespace RaftActors;

/// <summary>
/// Identifies one command of a client session. Whatever is proposed under the same pair, however often and through whichever member, is
/// applied at most once. A client that persists both numbers before it proposes can resume after its own restart.
/// </summary>
/// <param name="Session">The session (<see cref="SessionGrant.SessionId"/>); 0 for none.</param>
/// <param name="Serial">The command's number, from 1, counted by the client. Never used for another command.</param>
public readonly record struct SessionSerial(ulong Session, ulong Serial)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Session}:{Serial}";
}
