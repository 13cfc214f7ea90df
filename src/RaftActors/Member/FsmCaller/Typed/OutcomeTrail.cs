using System.Collections.Immutable;
using RaftActors.Features.Comparison;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// The sum of the outcomes of all commands that have reached a handler. Unlike the <see cref="OutcomeDigest"/>, a snapshot does not reset
/// it: a replay may begin at an older snapshot or at a copy, and has to add exactly what was added since then.
/// </summary>
internal sealed class OutcomeTrail
{
    private const int MaxSnapshots = 16;

    // The basis of a sum identifies the entries in it.
    private Witness _sum;
    private Witness _atCopy;
    private ImmutableArray<Witness> _atSnapshots = [];

    /// <summary>How many commands are in the sum.</summary>
    public long Count { get; private set; }

    /// <summary>The index of the latest one.</summary>
    public LogIndex Last { get; private set; }

    /// <param name="entry">The command's index.</param>
    /// <param name="result">Null if it was rejected.</param>
    /// <param name="withLabels">Enums and words count too.</param>
    public void Add(LogIndex entry, Outcome? result, bool withLabels)
    {
        ulong index = Mix((ulong)entry.Value);
        ulong value = result is { } one ? Mix(index + one.Numbers.Hash + (withLabels ? Mix(one.Labels.Hash) : 0)) : index;
        (_sum, Last, Count) = (new(_sum.Basis + index, _sum.Hash + value), entry, Count + 1);
    }

    /// <summary>A snapshot is saved or loaded, so a replay may begin here.</summary>
    public void OnSnapshot() => _atSnapshots = [.. _atSnapshots.TakeLast(MaxSnapshots - 1), _sum];

    public void OnCopy() => _atCopy = _sum;

    public OutcomeTrail Clone() => (OutcomeTrail)MemberwiseClone();

    /// <summary>True if the replay has run the same commands as this trail has since one of its starts. A skip may change those.</summary>
    public bool HasCommandsOf(OutcomeTrail replay) => StartsOf(replay).Any();

    /// <summary>True if the replay has run the same commands, with other outcomes.</summary>
    public bool Contradicts(OutcomeTrail replay) => StartsOf(replay).Any(start => _sum.Hash - start.Hash != replay._sum.Hash);

    private IEnumerable<Witness> StartsOf(OutcomeTrail replay) =>
        _atSnapshots.Append(_atCopy).Append(default).Where(start => _sum.Basis - start.Basis == replay._sum.Basis);
}
