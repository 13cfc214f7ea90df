using System.Net;
using Akka.Remote.Hosting;
using Microsoft.AspNetCore.Builder;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Coordination.Tests;

/// <summary>What an HTTP client sees when an endpoint does not get its lock.</summary>
[Trait("Tier", "Quick")]
public sealed class LockProblemsSpec
{
    [Fact]
    public async Task A_bad_name_must_be_400_and_an_outage_of_the_voters_503()
    {
        await using HostCluster cluster = new(1) { Endpoints = Map };
        int node = cluster.NewOutsider();
        await HostedNode.StartAsync(
            cluster,
            node,
            (akka, configuration) => akka.WithRemoting("127.0.0.1", cluster.Port(node)).WithRaftLease(configuration.GetSection("Lease")),
            $"Lease:Voters:0={cluster.Address(1)}",
            "Lease:OperationTimeout=00:00:01");

        using HttpResponseMessage invalid = await cluster.Http(node).PostAsync($"/{new string('n', 1025)}", null);
        using HttpResponseMessage outage = await cluster.Http(node).PostAsync("/invoices", null);

        Assert.Equal((HttpStatusCode.BadRequest, HttpStatusCode.ServiceUnavailable), (invalid.StatusCode, outage.StatusCode));
        Assert.NotNull(outage.Headers.RetryAfter);
    }

    private static void Map(WebApplication app)
    {
        app.UseRaftProblemDetails();
        app.MapPost("/{name}", async (string name, RaftLocks locks) => await locks.TryAcquireAsync(name) is not null);
    }
}
