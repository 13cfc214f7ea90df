using System.Collections.Immutable;
using RaftActors.Internal.Tables;

namespace RaftActors.Internal.Typed;

/// <summary>What the runtime needs of a typed state machine beyond <see cref="IStateMachine"/>.</summary>
internal interface ITypedMachine
{
    /// <summary>The application's class.</summary>
    Type MachineType { get; }

    /// <summary>The names that this build reads and writes. Builds with the same types give the same bytes. Thread-safe.</summary>
    ImmutableArray<byte> Schema => [];

    /// <summary>It implements <c>StateHash</c>, or its state is one object.</summary>
    bool CanDigest { get; }

    /// <summary>Every member reads the current typed format. Changes at the same index on all members.</summary>
    bool WritesCurrentFormat { get; set; }

    /// <summary>It gets an <see cref="IApplyContext"/> for some commands, so the leader stamps all with the time. Thread-safe.</summary>
    bool IsTimed { get; }

    /// <summary>Timers, idempotency keys and readers. The reference never changes.</summary>
    StreamTables Tables { get; }

    /// <summary>An operator has skipped this entry. Its timer must not fire again, and its idempotency key gets this reply.</summary>
    void Skip(in CommittedEntry entry, byte[] reply);

    /// <summary>The application's state hash, or else a digest of its snapshot.</summary>
    ulong Digest();

    /// <summary>The command in the format of release 0.2.0; throws if that would change it. Thread-safe.</summary>
    ReadOnlyMemory<byte> ToLegacy(ReadOnlyMemory<byte> command);

    /// <summary>Null unless it is certain that the command has no handler, and would stop every member. Thread-safe.</summary>
    string? WhyUnhandled(ReadOnlyMemory<byte> command);

    /// <summary>The command in readable form. Thread-safe.</summary>
    string Render(ReadOnlyMemory<byte> command);
}
