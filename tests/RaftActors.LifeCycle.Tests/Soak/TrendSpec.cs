namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>The verdict on growth, for curves that are functions of the minute.</summary>
[Trait("Tier", "Quick")]
public sealed class TrendSpec
{
    private const double KeysPerMinute = 6000;
    private const double MiB = 1 << 20;

    [Theory]
    [InlineData("resident memory", 1, 3)]
    [InlineData("resident memory", Measure.Driver, 1)]
    [InlineData("live heap", 1, 0.3)]
    [InlineData("log on disk", 2, 4)]
    [InlineData("state on disk", 2, 3)]
    [InlineData("files and folders", 1, 0.5)]
    [InlineData("descriptors", 1, 0.3)]
    [InlineData("threads", 1, 0.3)]
    [InlineData("processor time", 1, 1.5)]
    [InlineData("p99 of writes", Measure.Driver, 8)]
    public void A_leak_must_be_named(string name, int node, double perMinute)
    {
        Measure measure = Measure.Plotted.Single(measure => measure.Name == name);

        string growing = Assert.Single(Growing(measure, node, minute => 50 + (perMinute * minute)));

        Assert.StartsWith($"{name} of {Measure.NameOf(node)}: ", growing, StringComparison.Ordinal);
    }

    [Fact]
    public void One_thread_for_each_fault_must_count() => Assert.Single(Growing(Measure.Threads, 1, minute => 30 + Math.Floor(minute / 3)));

    [Fact]
    public void A_leak_must_show_beneath_compactions() => Assert.Single(Growing(Measure.Log, 1, minute => Teeth(minute) + (8 * minute)));

    [Fact]
    public void Compactions_a_warm_up_peaks_and_a_single_step_must_not_count()
    {
        Assert.Empty(Growing(Measure.Log, 1, Teeth));
        Assert.Empty(Growing(Measure.Memory, 1, minute => 20 * Math.Min(minute, 20)));
        Assert.Empty(Growing(Measure.P99, Measure.Driver, minute => minute % 3 < 0.5 ? 100 * minute : 10));
        Assert.Empty(Growing(Measure.Threads, 1, minute => minute < 45 ? 30 : 40));
    }

    [Fact]
    public void Keys_must_explain_growth_only_until_they_expire()
    {
        static double Keys(double minute) => 50 + (minute * KeysPerMinute * Measure.State.BytesPerKey / MiB);

        Assert.Empty(Growing(Measure.State, 1, Keys));
        Assert.Empty(Growing(Measure.State, 1, minute => Keys(Math.Min(minute, 60)), minutes: 180));
        Assert.Single(Growing(Measure.State, 1, Keys, minutes: 180));
    }

    [Fact]
    public void A_short_run_must_not_be_judged() => Assert.Empty(Trend.Of(Run(Measure.Heap, 1, minute => minute, minutes: 49)));

    private static double Teeth(double minute) => 200 + (minute % 9 * 20);

    private static string[] Growing(Measure measure, int node, Func<double, double> curve, int minutes = 60) =>
        [.. Trend.Of(Run(measure, node, curve, minutes)).Where(trend => trend.KeepsGrowing).Select(trend => $"{trend}")];

    private static Sample[] Run(Measure changing, int changingNode, Func<double, double> curve, int minutes) =>
    [
        .. from step in Enumerable.Range(1, 120)
           let minute = minutes * step / 120.0
           from node in SoakNodes.All.Add(Measure.Driver)
           from measure in Measure.Plotted.Append(Measure.Keys)
           let usual = measure == Measure.Keys ? KeysPerMinute * Math.Min(minute, 60) : 50
           let value = measure == changing && node == changingNode ? curve(minute) : usual
           select new Sample(TimeSpan.FromMinutes(minute), node, measure, value),
    ];
}
