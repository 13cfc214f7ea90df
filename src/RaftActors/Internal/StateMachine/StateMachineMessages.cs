using RaftActors.Internal.Clients;
using RaftActors.Internal.Common;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Typed;
using RaftActors.Internal.Versions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.StateMachine;

/// <summary>To the state machine's actor: apply these, in order.</summary>
internal sealed record ApplyRuns(IReadOnlyList<ApplyRun> Runs);

/// <summary>To the state machine's actor: run these reads when <paramref name="Index"/> is applied.</summary>
internal sealed record RunReads(LogIndex Index, PendingRead[] Reads);

/// <summary>To the state machine's actor: add applied index and state hash.</summary>
internal sealed record CompleteStatus(PendingStatus Request);

/// <summary>To the state machine's actor, in order with what it applies. A caretaker is about to hand over: its state machine leads nothing.</summary>
internal sealed record RoleNotice(Role Role, Term Term, NodeId Leader, string Reason, bool TakesCare = false);

/// <summary>To the state machine's actor: last calls, then stop.</summary>
internal sealed record ShutdownStateMachine(string Reason, Exception? Failure);

/// <summary>From the state machine's actor: it exists.</summary>
internal sealed record StateMachineReady(bool SupportsSnapshots, int Version = 0, bool IsComparable = false, ITypedMachine? Typed = null)
{
    /// <summary>The application's class.</summary>
    public Type? Class { get; init; }
}

/// <summary>To the state machine's actor: its state must not be used any more.</summary>
internal sealed record StopApplying(StreamHealth Health, string Reason);

/// <summary>From the state machine's actor: the time that the log has told last, and when it should be told again (null: no need).</summary>
internal sealed record SessionsReport(TimeSpan LogTime, TimeSpan? NextClock);

/// <summary>From the state machine's actor: nothing behind <paramref name="Applied"/> will be applied. <paramref name="IsExact"/>: the state is that of <paramref name="Applied"/>, and not perhaps of a little more.</summary>
internal sealed record ApplyFailed(string Reason, Exception Cause, LogIndex Applied, bool IsExact = false)
{
    public StreamHealth Health { get; init; } = StreamHealth.Failed;

    /// <summary>One of these entries has stopped the state machine; null when something else has.</summary>
    public ApplyRun? Suspects { get; init; }
}

/// <summary>From a replicator, through the node, to the state machine's actor: a message of the peer's application.</summary>
internal sealed record UserMessageReceived(NodeId From, ReadOnlyMemory<byte> Data, ByteBudget Room) : IBehindClients;

/// <summary>To the state machine's actor: the observer is to hear this, in order with everything else.</summary>
internal sealed record TellObserver(Action<IStreamObserver> Call);

/// <summary>From the state machine's actor: the rules in force at this index.</summary>
internal sealed record RulesApplied(LogIndex Index, LogRules Rules) : IReplicaEvent;

/// <summary>From the state machine's actor: the answer to a <see cref="HashPoll"/>.</summary>
internal sealed record StateHashed(HashReport Report) : IReplicaEvent;

/// <summary>To the state machine's actor: which timers are due at this time, in UTC ticks?</summary>
internal sealed record CollectTimers(long Now);

/// <summary>From the state machine's actor: one batch of entries that fire them, without their stamps.</summary>
internal sealed record TimersCollected(List<byte[]> Entries) : IReplicaEvent;
