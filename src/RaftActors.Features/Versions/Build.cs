using System.Collections.Immutable;
using RaftActors.Hashing;

namespace RaftActors.Features.Versions;

/// <summary>What distinguishes one deployment of a state machine from another.</summary>
/// <param name="Version">The state machine version.</param>
/// <param name="Format">The typed format; 0 for a byte state machine.</param>
/// <param name="Schema">The names of a typed state machine; empty if there are none, or none are recorded.</param>
internal sealed record Build(int Version, byte Format, ImmutableArray<byte> Schema)
{
    /// <summary>0 without a schema.</summary>
    public long SchemaHash { get; } = Schema.IsEmpty ? 0 : (long)Fnv.Hash(Schema.AsSpan());

    /// <summary>Identifies this build of the named state machine on every node. It is stored, so it must never change.</summary>
    public long KeyFor(string machine) => (long)Fnv.Hash(FormattableString.Invariant($"{machine} {Version} {Format} {SchemaHash}"));

    public BuildGap GapTo(Build finalized) =>
        Version < finalized.Version ? BuildGap.None
        : Version > finalized.Version || Format > finalized.Format ? BuildGap.Ahead
        : Schema.IsEmpty || SchemaHash == finalized.SchemaHash ? BuildGap.None
        : finalized.Schema.IsEmpty ? BuildGap.Unrecorded
        : BuildGap.Ahead;
}

/// <summary>What finalizing a build would change. The numbers are part of the wire format.</summary>
internal enum BuildGap : byte
{
    None = 0,

    /// <summary>It would only record a first schema. Releases that record none also ignore it, so this ends no rollback.</summary>
    Unrecorded = 1,

    /// <summary>The previous build could no longer take over.</summary>
    Ahead = 2,
}
