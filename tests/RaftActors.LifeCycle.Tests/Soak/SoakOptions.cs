namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>What the command line has asked for, and the load that follows from it.</summary>
/// <param name="Rate">Writes a second, of all writers.</param>
/// <param name="Service">The full path of SoakNode.dll.</param>
/// <param name="Folder">Where the results go.</param>
internal sealed record SoakOptions(TimeSpan Duration, int Rate, TimeSpan FaultInterval, int Seed, string Service, string Folder)
{
    public const int Tenants = 3;
    public const int WritersPerTenant = 3;
    public const int Accounts = 5;

    /// <summary>How long a writer takes to fill a page.</summary>
    public static readonly TimeSpan PageTime = TimeSpan.FromSeconds(10);

    // With the one for guests.
    private const int Writers = (Tenants * WritersPerTenant) + Accounts + 1;

    // So much that each log is compacted about every nine minutes, whatever the rate.
    private const int BytesPerSecond = 600_000;

    public TimeSpan Pace => TimeSpan.FromSeconds(Writers) / Rate;

    public int WritesPerPage => (int)(PageTime / Pace);

    public int MeanBytes => BytesPerSecond / Rate;

    /// <summary>The full pages of each writer. A short run must get to its deletions too.</summary>
    public int KeptPages => Math.Clamp((int)Duration.TotalMinutes, 1, 12);
}
