using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Waits until this member has applied everything that was in the leader's log when the barrier arrived there, and may acknowledge it.
/// </summary>
/// <remarks>
/// Having applied a command does not entitle a follower to acknowledge it: the others may still decide to skip it. That is ruled out once a
/// leader has applied a later entry of its own, so the barrier proposes one. A read barrier then brings every decision made before that.
/// </remarks>
internal sealed class LogBarrier(StreamLink link, TimeSpan deadline, Action onOver)
{
    // Closing a session that does not exist changes nothing. Every release takes it, also in read-only mode and on a full disk.
    private static readonly byte[] Harmless = SessionControl.Close(ulong.MaxValue).Encode();

    /// <summary>Set on any thread, before the callback.</summary>
    public bool IsOver { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>How far the member had applied at the end; null if the barrier has failed.</summary>
    public LogIndex? Applied { get; private set; }

    public static LogBarrier Begin(StreamLink link, TimeSpan deadline, Action onOver)
    {
        LogBarrier barrier = new(link, deadline, onOver);
        link.Gate.Hand(new Write(barrier) { Kind = EntryKind.Session, Deadline = deadline });
        return barrier;
    }

    private void OnWritten(ProposalAnswer answer)
    {
        if (answer is ProposalRefused { Code: RefusalCode.SessionExpired })
        {
            link.Gate.Hand(new Read(this) { Deadline = deadline });
        }
        else
        {
            End(null);
        }
    }

    private void End(LogIndex? applied)
    {
        Applied = applied;
        IsOver = true;
        onOver();
    }

    private sealed class Write(LogBarrier owner) : PendingProposal(Harmless, key: 0, Term.Zero, forward: true)
    {
        protected override FailureStreak? StreakIn(CallOutcomes outcomes) => null;

        protected override void Deliver(ProposalAnswer answer) => owner.OnWritten(answer);
    }

    private sealed class Read(LogBarrier owner) : PendingRead(default, isBarrier: true, ReadConsistency.Linearizable)
    {
        protected override void Deliver(ReadAnswer answer) => owner.End((answer as ReadCompleted)?.AppliedIndex);
    }
}
