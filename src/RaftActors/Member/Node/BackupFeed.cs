using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>Tells a member's <see cref="BackupTail"/> where the member is, and when its commit index has moved.</summary>
internal sealed class BackupFeed(INode node, RaftClock clock, MemberHealth health, MachineView machine, FeatureHost features)
{
    /// <summary>
    /// The date at which the current message was taken up. A commit gets this date: by the end of the message, another thread may have
    /// answered the caller, and a restore to a moment between the two would lack an acknowledged write.
    /// </summary>
    private DateTimeOffset _began;

    public void BeforeMessage() => _began = node.Link.BackupTail is null ? default : clock.Date;

    public void AfterMessage()
    {
        if (node.Link.BackupTail is not { } tail)
        {
            return;
        }

        RaftCore core = node.Core;

        // A follower that was cut off has a leader before it has the entries. Its row must not say that none were committed meanwhile.
        bool isUpToDate = health.IsUpToDate;
        tail.Recovered ??= core.LastEntry.Index;
        BackupPosition position = new()
        {
            Identity = core.Identity,
            Generation = core.Generation,
            Incarnation = core.Incarnation,
            Membership = core.Membership,

            // A typed command is answered only when it is applied. Until then it may still throw, with no decision about it in the log.
            Last = machine.Traits.IsTyped ? core.AppliedIndex : core.CommitIndex,
            Durable = LogIndex.Min(core.CommitIndex, core.DurableIndex),
            Base = core.LogBase.Index,
            HasSnapshot = core.Snapshot is not null,
            Term = isUpToDate ? core.Term : Term.Zero,
            KnownUntil = KnownUntil(),
            Leads = core.Role == Role.Leader,
            IsTyped = machine.Traits.IsTyped,
            Version = features.EffectiveVersion,
        };
        bool hasMoved = core.CommitIndex > tail.Marked;
        tail.Publish(position, hasMoved ? Mark(tail.Marked.Next, isUpToDate) : null, hasMoved ? node.Now : default);
    }

    /// <summary>The folder's writer runs on while this actor is held up, and must not take an old position for the present one.</summary>
    private TimeSpan KnownUntil()
    {
        if (node.Core.LastEntry.Index > node.Core.CommitIndex)
        {
            return TimeSpan.MinValue;
        }

        return node.Core.IsQuiescent ? TimeSpan.MaxValue : node.Now + node.Link.Settings.ElectionTimeoutMin;
    }

    /// <summary>Only an entry's own leader knows when it was committed. A follower learns that within an election timeout.</summary>
    private CommitMark Mark(LogIndex first, bool isUpToDate)
    {
        RaftCore core = node.Core;
        int slack = core.TermAt(first) != core.Term ? CommitMark.Unknown
            : core.Role == Role.Leader ? 0
            : isUpToDate ? (int)node.Link.Settings.ElectionTimeoutMin.TotalMilliseconds
            : CommitMark.Unknown;
        long roundedUp = _began.AddTicks(TimeSpan.TicksPerMillisecond - 1).ToUnixTimeMilliseconds();
        return new CommitMark(core.CommitIndex.Value, roundedUp, slack);
    }
}
