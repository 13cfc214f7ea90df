using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>The benchmark of the manual, with few streams.</summary>
[Trait("Tier", "Full")]
public sealed class NodeReplacementSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Killed_node_must_be_replaced_by_one_command_under_load_with_no_write_lost_or_repeated()
    {
        using CatalogBenchmark benchmark = new(streams: 20, clientsPerNode: 1, TimeSpan.FromMilliseconds(500), output.WriteLine);

        Exception? failure = await Record.ExceptionAsync(benchmark.RunAsync);

        Assert.True(failure is null, $"{failure}\n{benchmark.Log}");
    }
}
