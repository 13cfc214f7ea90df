using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Waits until this member has applied everything that was in the leader's log when the barrier arrived there, and may acknowledge it.
/// It consists of a write without effect, followed by a linearizable read.
/// </summary>
/// <remarks>
/// Having applied a command does not entitle a follower to acknowledge it: the others may still decide to skip it. That is ruled out once a
/// leader has applied a later entry of its own, so the barrier proposes one. A read barrier then brings every decision made before that.
/// </remarks>
internal sealed class LogBarrier(StreamLink link, TimeSpan deadline, Action onOver)
{
    /// <summary>
    /// The entry that a barrier proposes, only to learn when the leader has applied all before it. It has no effect, because it closes a
    /// session that does not exist. Every release accepts it, also in read-only mode and on a full disk.
    /// </summary>
    private static readonly byte[] NoOpEntry = SessionControl.Close(ulong.MaxValue).Encode();

    /// <summary>
    /// True once the barrier has succeeded or failed; <see cref="Applied"/> may be read from then on. It is set on whichever thread
    /// delivers the last answer, before the callback runs.
    /// </summary>
    public bool IsOver { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The index that this member had applied when the barrier succeeded; null while the barrier runs, or if it has failed.
    /// </summary>
    public LogIndex? Applied { get; private set; }

    /// <summary>
    /// Starts a barrier, which waits until this member has applied all that the leader's log holds now. Its first step is to propose an
    /// entry without effect. <paramref name="onOver"/> is called on any thread when the barrier has succeeded or failed.
    /// </summary>
    public static LogBarrier Begin(StreamLink link, TimeSpan deadline, Action onOver)
    {
        LogBarrier barrier = new(link, deadline, onOver);
        link.Gate.SendUncounted(new BarrierWrite(barrier) { Kind = EntryKind.Session, Deadline = deadline });
        return barrier;
    }

    /// <summary>
    /// Continues with the read if the barrier's entry has been applied, and otherwise ends the barrier as failed. <c>SessionExpired</c> is
    /// the sign of success, because the entry closes a session that does not exist.
    /// </summary>
    private void OnWritten(ProposalAnswer answer)
    {
        if (answer is ProposalRefused { Code: RefusalCode.SessionExpired })
        {
            link.Gate.SendUncounted(new BarrierRead(this) { Deadline = deadline });
        }
        else
        {
            End(null);
        }
    }

    /// <summary>Publishes the barrier's result, which is the applied index or null for a failure, and then calls the callback.</summary>
    private void End(LogIndex? applied)
    {
        Applied = applied;
        IsOver = true;
        onOver();
    }

    /// <summary>The barrier's first step: the proposal of the entry without effect.</summary>
    private sealed class BarrierWrite(LogBarrier owner) : PendingProposal(NoOpEntry, key: 0, Term.Zero, forward: true)
    {
        /// <summary>
        /// Returns null, so that the outcome of this internal write does not count towards the member's health as a client's would.
        /// </summary>
        protected override FailureStreak? StreakIn(CallOutcomes outcomes) => null;

        /// <summary>Passes the answer to the barrier's write to the barrier, which then starts its read or fails.</summary>
        protected override void Deliver(ProposalAnswer answer) => owner.OnWritten(answer);
    }

    /// <summary>
    /// The barrier's second step: a linearizable read without a query, which completes when this member has applied up to the read index.
    /// </summary>
    private sealed class BarrierRead(LogBarrier owner) : PendingRead(default, isBarrier: true, ReadConsistency.Linearizable)
    {
        /// <summary>
        /// Ends the barrier with the index that was applied when its read completed, or as failed if the read has failed.
        /// </summary>
        protected override void Deliver(ReadAnswer answer) => owner.End((answer as ReadCompleted)?.AppliedIndex);
    }
}
