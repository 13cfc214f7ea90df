using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Queries;

/// <summary>With the product's own threads, sockets and HTTP.</summary>
[Trait("Tier", "Extended")]
[Collection(Alone.Name)]
public sealed class SlowQueryInRealTimeSpec : SlowQueryCases
{
    private volatile Task<int>? _requested;

    [Fact]
    public async Task Query_of_an_aborted_request_must_not_start()
    {
        await StartWithClientAsync(nodes: 1);
        Task<int> blocker = TillOf(1).QueryAsync(new Report("blocker"), Minute);
        await StartedAsync("blocker");
        Task<string> request = Cluster.Http(1).GetStringAsync(new Uri("/report", UriKind.Relative));
        await Poll.UntilAsync(() => _requested is not null);

        Cluster.Http(1).CancelPendingRequests();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(request, _requested!));
        await EndAfterAsync(0, blocker);
        await TillOf(1).QueryAsync(new Sold());
        Assert.Equal(["blocker"], Reports.Started);
    }

    private protected override HostCluster NewCluster(
        int nodes, Action<IHostApplicationBuilder> services, Action<AkkaConfigurationBuilder>? streams) => new(nodes, services, streams)
        {
            Timeouts = HostCluster.ProductDefaults,
            Endpoints = app => app.MapGet("/report", (CancellationToken aborted) =>
                _requested = TillOf(1).QueryAsync(new Report("http"), Minute, cancellationToken: aborted)),
        };
}
