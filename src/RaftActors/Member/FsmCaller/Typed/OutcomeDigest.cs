using System.Globalization;
using RaftActors.Features.Comparison;
using RaftActors.Hashing;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Sums up which commands were rejected, and the <see cref="Outcome"/> of the others, since the state was last saved. These sums check
/// a replay if the state has no hash, or a deployment has changed its shape or hash function. Each witness adds to the one before it.
/// </summary>
internal sealed class OutcomeDigest
{
    private Sum _numbers = new();
    private Sum _labels = new();
    private ulong _entries;
    private ulong _rejections;

    /// <summary>Comparable if the same entries were counted.</summary>
    public Witness Rejections => new(Mix(_entries + 2), _rejections);

    /// <summary>Adds the numbers. Comparable if the results also have the same types.</summary>
    public Witness Results => new(Mix(_entries + 1) + _numbers.Kinds, _rejections + _numbers.Values);

    /// <summary>Adds the labels. Comparable if the enums and the culture are also the same, so only within one member.</summary>
    public Witness LabeledResults => new(
        Results.Basis + _labels.Kinds + Mix(Fnv.Hash($"{CultureInfo.CurrentCulture} {CultureInfo.CurrentUICulture}")),
        Results.Hash + Mix(_labels.Values));

    /// <param name="entry">The command's index.</param>
    /// <param name="result">Null if it was rejected, or did not reach its handler.</param>
    public void Add(LogIndex entry, Outcome? result)
    {
        ulong index = Mix((ulong)entry.Value);
        _entries += index;
        if (result is not { } outcome)
        {
            _rejections += index;
        }
        else
        {
            _numbers.Add(index, outcome.Numbers);
            _labels.Add(index, outcome.Labels);
        }
    }

    /// <summary>A snapshot is taken, and a replay will begin here.</summary>
    public void Reset()
    {
        _entries = 0;
        _rejections = 0;
        _numbers = new();
        _labels = new();
    }

    private sealed class Sum
    {
        // A set, so that a command which is now rejected does not make the sums incomparable.
        private readonly HashSet<ulong> _seen = [];
        private ulong _last;

        public ulong Kinds { get; private set; }

        public ulong Values { get; private set; }

        public void Add(ulong index, Witness part)
        {
            Kinds += part.Basis != _last && part.Basis != 0 && _seen.Add(part.Basis) ? Mix(part.Basis) : 0;
            (_last, Values) = (part.Basis, Values + Mix(index + part.Hash));
        }
    }
}
