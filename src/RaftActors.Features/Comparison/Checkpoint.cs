using System.Collections.Immutable;

namespace RaftActors.Features.Comparison;

/// <summary>One hash of what the entries up to an index have done.</summary>
/// <param name="Basis">Identifies what was hashed and how. Only hashes with the same basis can be compared.</param>
/// <param name="Hash">The value.</param>
internal readonly record struct Witness(ulong Basis, ulong Hash);

/// <summary>What a member had reached at an index, and so has to reach again when it replays its log.</summary>
/// <param name="Witnesses">The most telling one first.</param>
/// <param name="Code">Identifies the binaries and the runtime.</param>
/// <param name="Runtime">The runtime's name, for people.</param>
internal sealed record Checkpoint(ImmutableArray<Witness> Witnesses, ulong Code, string Runtime)
{
    /// <summary>Hashing has taken so long that it would delay a start noticeably.</summary>
    public bool IsCostly { get; init; }

    /// <summary>The hash of the replay if it contradicts this checkpoint; null if it agrees, or the two have no basis in common.</summary>
    /// <remarks>An equal first hash agrees whatever its basis, so that a new basis alone does not bring stricter checks.</remarks>
    public ulong? Contradiction(Checkpoint replay) => Witnesses.FirstOrDefault().Hash == replay.Witnesses.FirstOrDefault().Hash
        ? null
        : (from had in Witnesses
           join has in replay.Witnesses on had.Basis equals has.Basis
           select had.Hash == has.Hash ? null : (ulong?)has.Hash).FirstOrDefault();
}
