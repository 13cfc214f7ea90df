using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Tables;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// The replicated time that a leader stamps on entries. It follows the <see cref="ClusterDate"/>; where that is behind the log, a
/// <see cref="ReplicatedClock"/> continues from the log at the normal rate. Followers keep that clock too, for when they lead.
/// </summary>
internal sealed class LeaderTime(INode node, ClusterDate date, MachineTraits machine)
{
    // A step forward needs no waiting time, because a majority has confirmed it.
    private readonly ReplicatedClock _clock = new(date) { LargestStep = ClusterDate.Tolerance, StepAfter = TimeSpan.Zero };
    private LogIndex _inherited;
    private long _latest;
    private bool _hasWarned;

    /// <summary>The time for planning, without a poll; null if it is not known.</summary>
    public long? Estimate => date.IsKnown ? Math.Max(_latest, _clock.Now(leads: true).UtcTicks) : null;

    public void OnRoleChanged() => _inherited = node.Core.LastEntry.Index;

    public void OnApplied(TableStatus status) => Advance(status.Time);

    /// <summary>True if this leader may stamp entries. Stamps never fall, so it must have applied those of earlier leaders.</summary>
    public bool Prepare() => date.Confirm() && node.Core.AppliedIndex >= _inherited;

    /// <summary>The same for a leader that applies nothing, but knows the latest stamp in its log.</summary>
    public bool PrepareAfter(long latest)
    {
        Advance(latest);
        return date.Confirm();
    }

    /// <summary>Only after <see cref="Prepare"/>.</summary>
    public long Now()
    {
        Advance(_clock.Now(leads: true).UtcTicks);
        TimeSpan ahead = TimeSpan.FromTicks(_latest - date.GetUtcNow().UtcTicks);
        if (ahead > ClusterDate.WarnAbove && !_hasWarned)
        {
            TableLogLines.TimeIsAhead(node.Log, node.Link.Id, node.Link.Self, ahead);
        }

        _hasWarned = ahead > ClusterDate.WarnAbove;
        return _latest;
    }

    /// <summary>A client's command as the log gets it.</summary>
    public byte[] Stamp(ReadOnlySpan<byte> proposal)
    {
        long now = Now();
        TimeSpan retention = node.Link.Settings.IdempotencyKeyRetention;
        TableStatus? status = machine.Tables!.Status;
        int flags = (status?.KeysBlockedBy > now - retention.Ticks ? CommandEnvelope.KeysFull : 0)
            | (status is { AreTimersFull: true } ? CommandEnvelope.TimersFull : 0);
        return CommandEnvelope.Stamp(proposal, now, (byte)flags, retention);
    }

    private void Advance(long time)
    {
        if (time > _latest)
        {
            _latest = time;
            _clock.Applied(new DateTimeOffset(time, TimeSpan.Zero));
        }
    }
}
