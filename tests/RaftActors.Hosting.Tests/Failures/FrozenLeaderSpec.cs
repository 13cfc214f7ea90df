using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Readers;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>How long the callers of tenants wait when a node freezes that leads some of them.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class FrozenLeaderSpec
{
    // The election takes longer than a call's first attempt, so the call leaves its local member. Some turn to the frozen node.
    [Fact]
    public async Task Lone_query_must_be_answered_soon_after_the_election()
    {
        await using VirtualHosts cluster = new(3, host => host.Services.AddRaftCatalog<Notes, Note>("books"))
        {
            Timeouts = "raft-actors.stream-defaults { election-timeout-min = 1500ms, election-timeout-max = 3s }",
        };
        await cluster.StartAllAsync();
        string[] names = [.. Enumerable.Range(0, 12).Select(number => $"book{number}")];
        await Task.WhenAll(names.Select(name => cluster.Books(1).CreateAsync(name)));
        CatalogStream<Note>[] books = await Task.WhenAll(
            from node in Enumerable.Range(1, 2) from name in names select cluster.Books(node).GetAsync(name));
        await Task.WhenAll(books.Select(book => book.ProposeAsync(new Note("a"))));
        Machine frozen = cluster.MachineOf(3);

        frozen.IsFrozen = true;
        double[] seconds = await Task.WhenAll(books.Select(SecondsOfQueryAsync));
        frozen.IsFrozen = false;

        Assert.InRange(seconds.Max(), 1.3, 2.2);
    }

    private static async Task<double> SecondsOfQueryAsync(CatalogStream<Note> book)
    {
        long start = TimeProvider.System.GetTimestamp();
        Assert.Equal(2, await book.QueryAsync(new NoteCount()));
        return TimeProvider.System.GetElapsedTime(start).TotalSeconds;
    }
}
