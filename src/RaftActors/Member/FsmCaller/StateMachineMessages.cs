using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>The first message of a <see cref="MachineMailbox"/>.</summary>
internal sealed record CreateStateMachine;

/// <summary>To the state machine's actor: apply these, in order.</summary>
internal sealed record ApplyRuns(IReadOnlyList<ApplyRun> Runs);

/// <summary>To the state machine's actor: run these reads when <paramref name="Index"/> is applied.</summary>
internal sealed record RunReads(LogIndex Index, PendingRead[] Reads);

/// <summary>From the state machine's actor: who answers reads during the migration that is open; null for nobody.</summary>
internal sealed record StandInChanged(StandIn? StandIn);

/// <summary>To the state machine's actor itself: the store's open transaction is due, or a sync in the background has failed.</summary>
internal sealed record CheckStore;

/// <summary>Queries that have had to wait for a long one may be able to run.</summary>
internal sealed record RetryQueries;

/// <summary>To the state machine's actor: add applied index and state hash.</summary>
internal sealed record CompleteStatus(PendingStatus Request);

/// <summary>To the state machine's actor, in order with what it applies. A caretaker is about to hand over: its state machine leads nothing.</summary>
internal sealed record RoleNotice(Role Role, Term Term, NodeId Leader, string Reason, bool TakesCare = false);

/// <summary>To the state machine's actor: last calls, then stop.</summary>
internal sealed record ShutdownStateMachine(string Reason, Exception? Failure);

/// <summary>From the state machine's actor: it exists.</summary>
internal sealed record StateMachineReady(MachineTraits Traits, ITypedMachine? Typed = null);

/// <summary>From the state machine's actor: the time that the log has told last, and when it should be told again (null: no need).</summary>
internal sealed record SessionsReport(TimeSpan LogTime, TimeSpan? NextClock);

/// <summary>From the state machine's actor: no entry after <paramref name="Applied"/> will be applied.</summary>
/// <remarks>With <paramref name="IsExact"/>, it is certain that no later entry has changed the state.</remarks>
internal sealed record ApplyFailed(string Reason, Exception Cause, LogIndex Applied, bool IsExact = false)
{
    public StreamHealth Health { get; init; } = StreamHealth.Failed;

    /// <summary>One of these entries has stopped the state machine; null when something else has.</summary>
    public ApplyRun? Suspects { get; init; }

    /// <summary>Why a feature has stopped the state machine; null if none has.</summary>
    public StopCause? StopCause { get; init; }

    /// <summary>The state on disk is damaged, and a restart fetches another copy.</summary>
    public bool IsStoreDiscarded { get; init; }
}

/// <summary>From a replicator, through the node, to the state machine's actor: a message of the peer's application.</summary>
internal sealed record UserMessageReceived(NodeId From, ReadOnlyMemory<byte> Data, ByteBudget Room) : IBehindClients;

/// <summary>To the state machine's actor: the observer is to hear this, in order with everything else.</summary>
internal sealed record TellObserver(Action<IStreamObserver> Call);
