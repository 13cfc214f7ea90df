using System.Reflection;
using RaftActors.Features.Tables;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>What the runtime needs of a typed state machine beyond <see cref="IStateMachine"/>.</summary>
internal interface ITypedMachine
{
    /// <summary>The class that the application has registered.</summary>
    Type MachineType { get; }

    /// <summary>The application's object that applies the log. A rewind sets one from <see cref="Create"/>.</summary>
    object Application { get; set; }

    /// <summary>Its schema, and the forms that an earlier build reads. Only a move changes the reference.</summary>
    FinalizedCodec Finalized { get; }

    /// <summary>It implements <c>StateHash</c>, or its state is one object.</summary>
    bool CanDigest { get; }

    /// <summary>Before a move, the class in memory.</summary>
    Type TypeInUse { get; }

    /// <summary>Its <c>StateHash</c>; null if it has none.</summary>
    MethodInfo? OwnHash { get; }

    OutcomeDigest Outcomes { get; }

    /// <summary>The application or one of Akka's serializers writes the snapshots, so no schema describes them.</summary>
    bool HasOpaqueState { get; }

    /// <summary>Its handlers or its store use the replicated time, so the leader stamps all commands. Thread-safe.</summary>
    bool IsTimed { get; }

    /// <summary>False in virtual time.</summary>
    bool MayUseThreads { get; }

    /// <summary>Timers, idempotency keys and readers. The reference never changes.</summary>
    StreamTables Tables { get; }

    /// <summary>Null while the state is in memory.</summary>
    MemberStore? Store { get; }

    /// <summary>Null unless the class is an <see cref="IMovedFrom{TInMemory}"/>. The reference never changes.</summary>
    IMovable? Movable { get; }

    /// <summary>How often a snapshot has replaced the state of an <see cref="ISnapshotOf{TState}"/>.</summary>
    int Loads { get; }

    /// <summary>Where the command has thrown whose entry is <see cref="CommittedEntries.FailedAt"/>.</summary>
    ApplyStage FailedIn { get; }

    /// <summary>A command has ended without an exception or a rejection.</summary>
    bool HasAppliedCommand { get; }

    /// <summary>Called when a command's handler has returned. Only the test kit sets it, and throws there to force an undo.</summary>
    Action<EntryId>? AfterHandler { get; set; }

    /// <summary>For a state in memory.</summary>
    IRewindable Memory { get; }

    /// <summary>From now on, a command that throws is undone in place if the application's object passes this test.</summary>
    void UseFieldUndo(Func<object, bool> isImmutable);

    /// <summary>Has the application's factory create an object of the class in use. Thread-safe.</summary>
    object Create();

    /// <summary>Prepares an object of that class to answer queries on another thread. Thread-safe.</summary>
    QueryTarget TargetFor(object application);

    /// <summary>The same as <see cref="Skip"/> for a command that has thrown, and so was let through by the tables already.</summary>
    void Drop(in CommittedEntry entry, byte[] reply);

    /// <summary>The log says to leave this entry out. Its timer must not fire again, and its idempotency key gets this reply.</summary>
    void Skip(in CommittedEntry entry, byte[] reply);

    /// <summary>
    /// The application's state hash, or else a digest of its snapshot. It is that of the state at the call, even if it completes later.
    /// </summary>
    ValueTask<ulong> DigestAsync(CancellationToken cancellation, bool isAtOnce = false, DigestLayout? layout = null);

    /// <summary>Null unless it is certain that the command has no handler, and would stop every member. Thread-safe.</summary>
    string? WhyUnhandled(ReadOnlyMemory<byte> command);

    object DecodeQuery(ReadOnlyMemory<byte> query);

    /// <summary>Runs the handler and encodes its answer in that form. Apart from the handler, it is thread-safe.</summary>
    byte[] Answer(object query, ReadOnlySpan<byte> encoded, FinalizedForm? form);
}
