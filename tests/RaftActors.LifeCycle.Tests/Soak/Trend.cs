namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>
/// The medians of a measure in three equal periods after the warm-up. A leak raises each above the one before; the saw teeth of compaction,
/// the peaks of faults and a single step do not.
/// </summary>
/// <param name="Allowed">The rises to the second and to the third period that noise and keys explain.</param>
internal sealed record Trend(Measure Measure, int Node, double[] Medians, double[] Allowed)
{
    /// <summary>Two compactions of every log as the warm-up, and at least one in each period.</summary>
    public static readonly TimeSpan ShortestRun = TimeSpan.FromMinutes(50);

    private const int Periods = 3;

    private static readonly TimeSpan WarmUp = TimeSpan.FromMinutes(20);

    public bool KeepsGrowing => Medians[1] - Medians[0] > Allowed[0] && Medians[2] - Medians[1] > Allowed[1];

    /// <summary>Everything that is judged; nothing if the run was too short.</summary>
    public static Trend[] Of(IReadOnlyList<Sample> samples)
    {
        // The last sample may come a moment before the end.
        TimeSpan end = samples.Count == 0 ? TimeSpan.Zero : samples[^1].Time;
        if (end < ShortestRun - TimeSpan.FromSeconds(30))
        {
            return [];
        }

        double[] keys = MediansOf(Measure.Keys, Measure.Driver);
        return [.. Measure.Plotted.SelectMany(measure => measure.Judged.Select(node => TrendOf(measure, node)))];

        Trend TrendOf(Measure measure, int node)
        {
            double[] medians = MediansOf(measure, node);
            double perKey = node == Measure.Driver ? 0 : measure.BytesPerKey / (1 << 20);
            return new Trend(measure, node, medians, [AllowedAfter(0), AllowedAfter(1)]);

            double AllowedAfter(int period) =>
                measure.Slack + (measure.Share * medians[period]) + (perKey * Math.Max(0, keys[period + 1] - keys[period]));
        }

        double[] MediansOf(Measure measure, int node)
        {
            ILookup<int, double> periods = samples
                .Where(sample => sample.Measure == measure && sample.Node == node && sample.Time >= WarmUp)
                .ToLookup(s => Math.Min(Periods - 1, (int)(Periods * (s.Time - WarmUp) / (end - WarmUp))), s => s.Value);
            return [.. Enumerable.Range(0, Periods).Select(period => periods[period].Any()
                ? periods[period].Order().ElementAt(periods[period].Count() / 2)
                : throw new InvalidOperationException($"Period {period + 1} has no sample of {measure.Name} of {Measure.NameOf(node)}."))];
        }
    }

    public override string ToString() =>
        $"{Measure.Name} of {Measure.NameOf(Node)}: {$"{Medians[0]:0.#}, {Medians[1]:0.#}, {Medians[2]:0.#} {Measure.Unit}".TrimEnd()}"
        + $" (may rise by {Allowed[0]:0.#} and {Allowed[1]:0.#})";
}
