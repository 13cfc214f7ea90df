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

    /// <summary>
    /// The application's object whose handlers apply the commands. To undo a failed command, the runtime may replace it with a new one from
    /// <see cref="Create"/>, and replay the log into that.
    /// </summary>
    object Application { get; set; }

    /// <summary>
    /// The state machine's schema, and the encodings that the finalized build can read: the application's previous build during a
    /// deployment, which may still be rolled back. The reference changes only when the state moves between memory and disk.
    /// </summary>
    FinalizedCodec Finalized { get; }

    /// <summary>
    /// True if the state can be hashed for a comparison between members: the class implements <c>StateHash</c>, the state is on disk, or
    /// its snapshot is one object that the runtime serializes itself.
    /// </summary>
    bool CanDigest { get; }

    /// <summary>
    /// The class whose handlers apply commands now. That is <see cref="MachineType"/>, except before a move of the state to disk, when it
    /// is the class for the state in memory.
    /// </summary>
    Type TypeInUse { get; }

    /// <summary>The application's <c>StateHash</c> method; null if it has none.</summary>
    MethodInfo? OwnHash { get; }

    /// <summary>
    /// A digest of the results and rejections of the commands since the last snapshot. Where state hashes cannot be compared, it shows
    /// whether a replay of the log has done the same as the original.
    /// </summary>
    OutcomeDigest Outcomes { get; }

    /// <summary>
    /// True if the application or one of Akka's serializers writes the snapshots, so that no schema describes them. The runtime then cannot
    /// tell whether the previous build could load one.
    /// </summary>
    bool HasOpaqueState { get; }

    /// <summary>
    /// True if the handlers or the store use the replicated time, so that the leader has to stamp all commands with it. Thread-safe.
    /// </summary>
    bool IsTimed { get; }

    /// <summary>True if work such as long queries may run on other threads; false in a simulation with virtual time.</summary>
    bool MayUseThreads { get; }

    /// <summary>
    /// The replicated tables that the runtime keeps beside the application's state: timers, idempotency keys and readers. The reference
    /// never changes.
    /// </summary>
    StreamTables Tables { get; }

    /// <summary>The store that holds the state on disk; null while the state is in memory.</summary>
    MemberStore? Store { get; }

    /// <summary>
    /// Switches between the application's class in memory and its class on disk; null unless the class is an
    /// <see cref="IMovedFrom{TInMemory}"/>. The reference never changes.
    /// </summary>
    IMovable? Movable { get; }

    /// <summary>
    /// How often a snapshot has replaced the state of an <see cref="ISnapshotOf{TState}"/>. A change shows that a hash which was computed
    /// in the background is of a former state.
    /// </summary>
    int Loads { get; }

    /// <summary>The stage of applying in which the command at <see cref="CommittedEntries.FailedAt"/> has thrown.</summary>
    ApplyStage FailedIn { get; }

    /// <summary>
    /// True once a command has been applied without an exception or a rejection. It is the evidence that a new build does not throw on
    /// every command.
    /// </summary>
    bool HasAppliedCommand { get; }

    /// <summary>Called when a command's handler has returned. Only the test kit sets it, and throws there to force an undo.</summary>
    Action<EntryId>? AfterHandler { get; set; }

    /// <summary>Brings a state in memory back to an earlier applied index, to undo a command. Not for a state on disk.</summary>
    IRewindable Memory { get; }

    /// <summary>
    /// Enables the cheap undo: from now on, a command that throws is undone in place by restoring the fields of the application's object,
    /// if that object passes <paramref name="isImmutable"/>.
    /// </summary>
    void UseFieldUndo(Func<object, bool> isImmutable);

    /// <summary>Creates a new application object of <see cref="TypeInUse"/> with the application's factory. Thread-safe.</summary>
    object Create();

    /// <summary>Prepares another application object of <see cref="TypeInUse"/> to answer queries on another thread. Thread-safe.</summary>
    QueryTarget TargetFor(object application);

    /// <summary>
    /// Records a command whose handler has thrown and that is now skipped: replays leave it out, and its idempotency key gets this reply.
    /// Unlike in <see cref="Skip"/>, it has already passed the checks of the timer and key tables.
    /// </summary>
    void Drop(in CommittedEntry entry, byte[] reply);

    /// <summary>
    /// Records that an entry is left out, as the log demands: its timer is removed, and its idempotency key gets this reply. Returns false
    /// if the command would not have run anyway, as that of a cancelled timer.
    /// </summary>
    bool Skip(in CommittedEntry entry, byte[] reply);

    /// <summary>
    /// Hashes the state and the runtime's tables, for a comparison between members. It uses the application's <c>StateHash</c>, the store's
    /// digest, or the snapshot object. The result describes the state at the time of the call, even if the task completes later.
    /// </summary>
    ValueTask<ulong> DigestAsync(CancellationToken cancellation, bool isAtOnce = false, DigestLayout? layout = null);

    /// <summary>
    /// Returns the reason to refuse a command that certainly has no handler, and so would stop every member; otherwise null. Thread-safe.
    /// </summary>
    string? WhyUnhandled(ReadOnlyMemory<byte> command);

    /// <summary>Decodes a query's bytes into the object that its handler takes.</summary>
    object DecodeQuery(ReadOnlyMemory<byte> query);

    /// <summary>
    /// Runs the handler of a decoded query, and returns its encoded answer. <paramref name="form"/> gives the names of types and members
    /// that the previous build reads during a deployment; null means this build's own. Apart from the handler, this is thread-safe.
    /// </summary>
    byte[] Answer(object query, FinalizedForm? form);
}
