using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>The first message of a <see cref="MachineMailbox"/>: it has the application's factory create the state machine.</summary>
internal sealed record CreateStateMachine;

/// <summary>From the node to the state machine's mailbox: apply these committed entries, in order.</summary>
internal sealed record ApplyRuns(IReadOnlyList<ApplyRun> Runs);

/// <summary>
/// From the node to the state machine's mailbox: run these reads as soon as the entry at <paramref name="Index"/> is applied.
/// </summary>
internal sealed record RunReads(LogIndex Index, PendingRead[] Reads);

/// <summary>
/// From the state machine's mailbox to the node: the stand-in, which answers reads from the state before a migration while that runs; null
/// if there is none.
/// </summary>
internal sealed record StandInChanged(StandIn? StandIn);

/// <summary>
/// From a timer or a background sync to the state machine's mailbox: the store's open transaction is due to be committed, or the sync has
/// failed. It needs no handler, because the store is committed and checked around every such message.
/// </summary>
internal sealed record CheckStore;

/// <summary>To the state machine's mailbox: check whether the queries that wait for a long query to end can run now.</summary>
internal sealed record RetryQueries;

/// <summary>From the node to the state machine's mailbox: add the applied index and the state hash to this status, and answer it.</summary>
internal sealed record CompleteStatus(PendingStatus Request);

/// <summary>
/// From the node to the state machine's mailbox, in order with the committed entries: the member's role, term or leader has changed.
/// <paramref name="IsCaretaker"/> is true for a leader that is log-only or has an unusable state. It leads only until it can transfer its
/// leadership, so its state machine is not told that it leads.
/// </summary>
internal sealed record RoleNotice(Role Role, Term Term, NodeId Leader, string Reason, bool IsCaretaker = false);

/// <summary>
/// From the node to the state machine's mailbox: make the last calls, and then stop. <paramref name="Failure"/> is the exception that ends
/// the member, which the observer is told; null for an ordinary stop.
/// </summary>
internal sealed record ShutdownStateMachine(string Reason, Exception? Failure);

/// <summary>
/// From the state machine's mailbox to the node: the state machine was created, and has these traits. <paramref name="Typed"/> is null for
/// a byte state machine.
/// </summary>
internal sealed record StateMachineReady(MachineTraits Traits, ITypedMachine? Typed = null);

/// <summary>
/// From the state machine's mailbox to the node: the latest time that the log has given to the sessions, and the time at which the leader
/// should write the next one, so that sessions expire. <paramref name="NextClock"/> is null if none is needed.
/// </summary>
internal sealed record SessionsReport(TimeSpan LogTime, TimeSpan? NextClock);

/// <summary>
/// From the state machine's mailbox to the node: the state machine has stopped, and applies no entry after <paramref name="Applied"/>.
/// </summary>
/// <remarks>With <paramref name="IsExact"/>, it is certain that no later entry has changed the state.</remarks>
internal sealed record ApplyFailed(string Reason, Exception Cause, LogIndex Applied, bool IsExact = false)
{
    /// <summary>The health that the member reports from now on.</summary>
    public StreamHealth Health { get; init; } = StreamHealth.Failed;

    /// <summary>The entries of which one has stopped the state machine, and may be skipped; null if no entry is to blame.</summary>
    public ApplyRun? Suspects { get; init; }

    /// <summary>
    /// Why the runtime has stopped the state machine, such as a state that differs from the other members'. It decides whether the state is
    /// rebuilt without an operator. Null for an ordinary failure.
    /// </summary>
    public StopCause? StopCause { get; init; }

    /// <summary>True if the state on disk is damaged and was marked so. A restart then fetches another copy.</summary>
    public bool IsStoreDiscarded { get; init; }
}

/// <summary>
/// From a replicator, through the node, to the state machine's mailbox: a message from the peer's application, for the observer. Its bytes
/// count against the budget <paramref name="Room"/> until it is delivered.
/// </summary>
internal sealed record UserMessageReceived(NodeId From, ReadOnlyMemory<byte> Data, ByteBudget Room) : IBehindClients;

/// <summary>From the node to the state machine's mailbox: make this call to the observer, in order with all other callbacks.</summary>
internal sealed record TellObserver(Action<IStreamObserver> Call);
