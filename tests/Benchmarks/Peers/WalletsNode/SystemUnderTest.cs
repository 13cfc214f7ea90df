using Akka.Hosting;
using Akka.Persistence.Hosting;
using RaftActors.Clustering;
using RaftActors.Hosting;
using Wallets;

/// <summary>
/// Intercepts the tutorial's calls of RaftActors, so that its program runs unchanged on either system. The compiler prefers these extension
/// methods to the imported ones, because they are in the global namespace, as the program is.
/// </summary>
internal static class SystemUnderTest
{
    /// <summary>The connection string, or null for RaftActors.</summary>
    private static readonly string? PostgreSql = Environment.GetEnvironmentVariable("WALLETS_POSTGRESQL");

    public static AkkaConfigurationBuilder WithRaftCluster(
        this AkkaConfigurationBuilder akka, IConfiguration section, Action<AkkaPersistenceJournalBuilder> journalBuilder) =>
        PostgreSql is null
            ? RaftClusterExtensions.WithRaftCluster(akka, section, journalBuilder)
            : AkkaDefaults.AddTo(akka, section, PostgreSql);

    public static void MapRaftHealthChecks(this WebApplication app, string path)
    {
        if (PostgreSql is null)
        {
            RaftHealthEndpoints.MapRaftHealthChecks(app, path);
        }
        else
        {
            AkkaDefaults.MapHealthChecks(app, path);
        }
    }

    public static void MapRaftDashboard(this WebApplication app, string path)
    {
        ClusterView.Map(app);
        if (PostgreSql is null)
        {
            RaftDashboardExtensions.MapRaftDashboard(app, path);
        }
    }
}
