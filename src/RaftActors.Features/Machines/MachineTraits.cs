using System.Collections.Immutable;
using RaftActors.Features.Commands;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Machines;

/// <summary>What never changes about a member's state machine.</summary>
internal sealed record MachineTraits
{
    public bool SupportsSnapshots { get; init; }

    /// <summary>It moves to disk from a class in memory that has no snapshots.</summary>
    public bool LacksSnapshotsInMemory { get; init; }

    public int Version { get; init; }

    /// <summary>It implements <c>OnVersionRaised</c>.</summary>
    public bool HasMigration { get; init; }

    /// <summary>Its state can be hashed.</summary>
    public bool IsComparable { get; init; }

    /// <summary>Its commands may have a <see cref="CommandEnvelope"/>, and it has <see cref="StreamTables"/>.</summary>
    public bool IsTyped { get; init; }

    /// <summary>Its class keeps the state on disk, at the latest after a move.</summary>
    public bool IsOnDisk { get; init; }

    /// <summary>Its commands are SQL, and run none of the application's code.</summary>
    public bool RunsOnlySql { get; init; }

    /// <summary>Its commands and migrations may draw random numbers from its store, so the leader gives each a seed.</summary>
    public bool NeedsSeeds { get; init; }

    /// <summary>The typed format of its build; 0 for a byte state machine.</summary>
    public byte Format => IsTyped ? LogRules.CurrentFormat : (byte)0;

    /// <summary>Some of its commands use the replicated time, so the leader stamps all.</summary>
    public bool IsTimed { get; init; }

    /// <summary>The names that a typed state machine reads and writes.</summary>
    public ImmutableArray<byte> Schema { get; init; } = [];

    /// <summary>The application's class.</summary>
    public Type? Class { get; init; }

    /// <summary>Describes a command for an operator.</summary>
    public Func<ReadOnlyMemory<byte>, string> Render { get; init; } = static command => $"0x{Convert.ToHexString(command.Span)}";

    /// <summary>A byte state machine without a version adds nothing to the log.</summary>
    public bool NeedsRules => IsTyped || Version > 0;
}
