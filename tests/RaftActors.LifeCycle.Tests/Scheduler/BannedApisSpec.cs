using RaftActors.Determinism.Rewriting;

namespace RaftActors.LifeCycle.Tests.Scheduler;

[Trait("Tier", "Quick")]
public sealed class BannedApisSpec
{
    [Theory]
    [InlineData("RaftActors")]
    [InlineData("RaftActors.Clustering")]
    [InlineData("RaftActors.Coordination")]
    [InlineData("RaftActors.EntityFrameworkCore")]
    [InlineData("RaftActors.EntityFrameworkCore.Hosting")]
    [InlineData("RaftActors.Features")]
    [InlineData("RaftActors.Hosting", "EphemeralPort", "TestNode")]
    [InlineData("RaftActors.Journal")]
    [InlineData("RaftActors.Node", "PeerPort", "Cultures", "SecretCommand")]
    [InlineData("RaftActors.Persistence")]
    [InlineData("RaftActors.Protocol")]
    [InlineData("RaftActors.Serialization")]
    [InlineData("RaftActors.Sqlite")]
    public void Every_clock_random_number_and_thread_has_a_substitute(string assembly, params string[] typesAtTheEdge)
    {
        IReadOnlyList<string> calls = BannedApis.UsedBy(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll"));

        Assert.True(
            calls.Select(call => call.Split(':')[0].Split('.')[^1]).ToHashSet().SetEquals(typesAtTheEdge),
            $"Only [{string.Join(", ", typesAtTheEdge)}] may call an API without a substitute:\n{string.Join('\n', calls)}");
    }
}
