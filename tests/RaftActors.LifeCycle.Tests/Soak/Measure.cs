namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Something that is sampled and plotted, and how much its median may rise from one period to the next.</summary>
/// <param name="Judged">The nodes on which it must not keep growing.</param>
/// <param name="Slack">The rise that counts as noise.</param>
/// <param name="Share">More of that, as a part of the value.</param>
/// <param name="BytesPerKey">What an idempotency key may add until it expires.</param>
internal sealed record Measure(string Name, string Unit, int[] Judged, double Slack = 0, double Share = 0, double BytesPerKey = 0)
{
    /// <summary>In place of a node, for the soak's own process and what its clients see.</summary>
    public const int Driver = 0;

    private static readonly int[] OneProcess = [SoakNodes.Steady];
    private static readonly int[] OneDisk = [.. SoakNodes.All.Remove(SoakNodes.Wiped)];

    // SQLite's cache holds the pages of the keys too.
    public static Measure Memory { get; } = new("resident memory", "MiB", [Driver, .. OneProcess], 4, 0.01, BytesPerKey: 200);

    public static Measure Heap { get; } = new("live heap", "MiB", OneProcess, 1, 0.02);

    public static Measure Log { get; } = new("log on disk", "MiB", OneDisk, 32, 0.02);

    public static Measure State { get; } = new("state on disk", "MiB", OneDisk, 2, 0.02, BytesPerKey: 200);

    public static Measure Files { get; } = new("files and folders", "", OneDisk, 4);

    public static Measure Descriptors { get; } = new("descriptors", "", [Driver, .. OneProcess], 3);

    public static Measure Threads { get; } = new("threads", "", OneProcess, 2);

    public static Measure Processor { get; } = new("processor time", "% of a core", OneProcess, 1, 0.1);

    public static Measure P99 { get; } = new("p99 of writes", "ms", [Driver], 2, 0.25);

    public static Measure Rate { get; } = new("writes", "a second", []);

    /// <summary>Those that were used within their retention.</summary>
    public static Measure Keys { get; } = new("idempotency keys", "", []);

    public static Measure[] Plotted { get; } = [Memory, Heap, Log, State, Files, Descriptors, Threads, Processor, P99, Rate];

    public static string NameOf(int node) => node == Driver ? "the driver" : $"node {node}";
}
