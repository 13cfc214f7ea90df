using RaftActors.Configuration;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Publishes a member's position and commit times to its <see cref="BackupTail"/>, from which the continuous backup reads them. The node's
/// actor owns it, and calls it before and after each message.
/// </summary>
internal sealed class BackupFeed(INode node, RaftClock clock, MemberHealth health, MachineView machine, FeatureHost features)
{
    /// <summary>
    /// The date at which the current message was taken up. A commit gets this date: by the end of the message, another thread may have
    /// answered the caller, and a restore to a moment between the two would lack an acknowledged write.
    /// </summary>
    private DateTimeOffset _messageDate;

    /// <summary>The latest term in which the member has led, and the end of its log when it was elected.</summary>
    private (Term Term, LogIndex Last) _election;

    /// <summary>
    /// How many milliseconds after its leader an up-to-date follower may learn of a commit: one election timeout. The backup records it as
    /// the uncertainty of the commit times that a follower has noted.
    /// </summary>
    public static int FollowerSlack(StreamSettings settings) => (int)settings.ElectionTimeoutMin.TotalMilliseconds;

    /// <summary>Records the date before the actor handles a message, as the time of any commit that the message causes.</summary>
    public void BeforeMessage() => _messageDate = node.Link.BackupTail is null ? default : clock.Date;

    /// <summary>
    /// Publishes the member's current log position for the continuous backup, after each message of the node's actor. If the commit index
    /// has advanced, a <see cref="CommitMark"/> adds the date of that commit, for restores to a point in time. Does nothing on a node
    /// without a backup folder.
    /// </summary>
    public void AfterMessage()
    {
        if (node.Link.BackupTail is not { } tail)
        {
            return;
        }

        RaftCore core = node.Core;
        if (core.Role == Role.Leader && core.Term != _election.Term)
        {
            _election = (core.Term, core.LastEntry.Index);
        }

        // A follower that was cut off has a leader before it has the entries. Its row must not say that none were committed meanwhile.
        bool isUpToDate = health.IsUpToDate;
        tail.Recovered ??= core.LastEntry.Index;
        LogIndex durable = LogIndex.Min(core.CommitIndex, core.DurableIndex);
        BackupPosition position = new()
        {
            Identity = core.Identity,
            Generation = core.Generation,
            Incarnation = core.Incarnation,
            Membership = core.Membership,

            // A typed command is answered only when it is applied. Until then it may still throw, with no decision about it in the log.
            Last = machine.Traits.IsTyped ? core.AppliedIndex : core.CommitIndex,
            Durable = durable,
            DurableTerm = core.TermAt(durable) ?? Term.Zero,
            HasForgottenEntries = core.HasForgottenEntries,
            CaughtUpAt = core.CaughtUpAt,
            Base = core.LogBase.Index,
            HasSnapshot = core.Snapshot is not null,
            Term = isUpToDate ? core.Term : Term.Zero,
            KnownUntil = KnownUntil(),
            HasStoppedApplying = health.HasStoppedApplying,
            Leads = core.Role == Role.Leader,
            LastAtElection = _election.Last,
            IsTyped = machine.Traits.IsTyped,
            Version = features.EffectiveVersion,
        };
        if (core.CommitIndex > tail.Marked)
        {
            tail.Publish(position, NewCommitMark(tail.Marked.Next, isUpToDate), node.Now);
        }
        else
        {
            tail.Publish(position, mark: null, now: default);
        }
    }

    /// <summary>
    /// The time on the node's clock until which a follower may assume that its leader has committed nothing more. The backup loop keeps
    /// running while this actor is stalled, and must not mistake an old position for the current one.
    /// </summary>
    /// <returns>
    /// A time that has passed if the log has uncommitted entries; no limit if the stream is quiesced; otherwise one election timeout from
    /// now.
    /// </returns>
    private TimeSpan KnownUntil()
    {
        if (node.Core.LastEntry.Index > node.Core.CommitIndex)
        {
            return TimeSpan.MinValue;
        }

        return node.Core.IsQuiescent ? TimeSpan.MaxValue : node.Now + node.Link.Settings.ElectionTimeoutMin;
    }

    /// <summary>Creates the mark that dates the newly committed entries, from <paramref name="first"/> up to the commit index.</summary>
    private CommitMark NewCommitMark(LogIndex first, bool isUpToDate)
    {
        int slack = SlackOf(first, isUpToDate);
        long roundedUp = _messageDate.AddTicks(TimeSpan.TicksPerMillisecond - 1).ToUnixTimeMilliseconds();
        return new CommitMark(node.Core.CommitIndex.Value, roundedUp, slack);
    }

    /// <summary>
    /// How many milliseconds before this member learned of it an entry may have been committed. Only the leader of the entry's own term
    /// knows the exact time. A follower that is up to date learns of a commit within an election timeout.
    /// </summary>
    private int SlackOf(LogIndex entry, bool isUpToDate)
    {
        RaftCore core = node.Core;
        if (core.TermAt(entry) != core.Term)
        {
            return CommitMark.Unknown;
        }

        if (core.Role == Role.Leader)
        {
            return 0;
        }

        return isUpToDate ? FollowerSlack(node.Link.Settings) : CommitMark.Unknown;
    }
}
