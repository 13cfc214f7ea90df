using System.Collections.Immutable;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Stores;
using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.TypedMachines;

/// <summary>What the runtime needs of a typed state machine beyond <see cref="IStateMachine"/>.</summary>
internal interface ITypedMachine
{
    /// <summary>The application's class.</summary>
    Type MachineType { get; }

    /// <summary>The names that this build reads and writes. Builds with the same types give the same bytes. Thread-safe.</summary>
    ImmutableArray<byte> Schema { get; }

    /// <summary>It implements <c>StateHash</c>, or its state is one object.</summary>
    bool CanDigest { get; }

    /// <summary>The application or one of Akka's serializers writes the snapshots, so no schema describes them.</summary>
    bool HasOpaqueState { get; }

    /// <summary>Its handlers or its store use the replicated time, so the leader stamps all commands. Thread-safe.</summary>
    bool IsTimed { get; }

    /// <summary>Timers, idempotency keys and readers. The reference never changes.</summary>
    StreamTables Tables { get; }

    /// <summary>Null for a state in memory. The reference never changes.</summary>
    MemberStore? Store { get; }

    /// <summary>How often a snapshot has replaced the state of an <see cref="ISnapshotOf{TState}"/>.</summary>
    int Loads { get; }

    /// <summary>The rules that hold from now on. They change at the same index on all members.</summary>
    void Adopt(LogRules rules);

    /// <summary>The entries that fire due timers, in a form that the finalized build reads.</summary>
    /// <param name="now">UTC ticks.</param>
    /// <param name="maxEntries">The size of a batch.</param>
    /// <param name="maxBytes">The size of a batch.</param>
    /// <param name="whyWithheld">Why some timer has to wait; null if none has.</param>
    List<byte[]> CollectTimers(long now, int maxEntries, long maxBytes, out string? whyWithheld);

    /// <summary>Spares an attempt to save the state when its result is known.</summary>
    /// <exception cref="NotFinalizedException">The finalized build could not load a snapshot without loss.</exception>
    void CheckSnapshot();

    /// <summary>Null if this build can write as it likes while that schema is the finalized one. Thread-safe.</summary>
    FinalizedForm? FormUnder(ImmutableArray<byte> finalized);

    /// <summary>The command as <see cref="FinalizedRequests.Rewrite"/> gives it. Thread-safe.</summary>
    byte[]? Rewrite(ReadOnlyMemory<byte> command, FinalizedForm? form);

    /// <summary>An operator has skipped this entry. Its timer must not fire again, and its idempotency key gets this reply.</summary>
    void Skip(in CommittedEntry entry, byte[] reply);

    /// <summary>
    /// The application's state hash, or else a digest of its snapshot. It is that of the state at the call, even if it completes later.
    /// </summary>
    ValueTask<ulong> DigestAsync(CancellationToken cancellation);

    /// <summary>The command in the format of release 0.2.0; throws if that would change it. Thread-safe.</summary>
    ReadOnlyMemory<byte> ToLegacy(ReadOnlyMemory<byte> command);

    /// <summary>Null unless it is certain that the command has no handler, and would stop every member. Thread-safe.</summary>
    string? WhyUnhandled(ReadOnlyMemory<byte> command);

    /// <summary>The command in readable form. Thread-safe.</summary>
    string Render(ReadOnlyMemory<byte> command);
}
