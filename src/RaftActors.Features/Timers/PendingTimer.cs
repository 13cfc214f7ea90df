using System.Text;
using RaftActors.Features.Commands;

namespace RaftActors.Features.Timers;

/// <summary>A timer in the <see cref="TimerTable"/>.</summary>
/// <param name="Id">Rises with each timer that is scheduled.</param>
/// <param name="Due">UTC ticks, not negative; or <see cref="Failed"/>.</param>
/// <param name="Key">The application's name for it.</param>
/// <param name="Command">What it fires.</param>
/// <param name="Fallback">
/// Null unless the build that was finalized when it was scheduled cannot read the command. Then the command without what that build
/// lacks, or empty if there is no such form. Snapshots do not have it: they wait until every timer can be read.
/// </param>
internal sealed record PendingTimer(long Id, long Due, string Key, byte[] Command, byte[]? Fallback = null)
{
    /// <summary>The due time of a timer whose command has thrown. It is stored, and no date reaches it.</summary>
    public const long Failed = long.MaxValue - 1;

    private const int Overhead = 64;

    public int Size => Overhead + Encoding.UTF8.GetByteCount(Key) + Command.Length;

    public TimerOrder Order => new(Due, Id);

    /// <summary>The entry that fires it, without its stamp.</summary>
    public byte[] ToEntry() => CommandEnvelope.Wrap(EnvelopeKind.Timer, Id, Key, Command);
}

/// <summary>A timer's place in the order of firing. The default is before all timers.</summary>
internal readonly record struct TimerOrder(long Due, long Id)
{
    public bool IsBefore(TimerOrder other) => Due != other.Due ? Due < other.Due : Id < other.Id;
}
