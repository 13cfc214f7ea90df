using System.Net;
using System.Net.Http.Json;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Internal.Queries;
using RaftActors.Internal.Stores;
using RaftActors.Sqlite.Tests.Queries;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>EF Core in real time.</summary>
[Trait("Tier", "Extended")]
public sealed class HostedSpec(ITestOutputHelper output)
{
    private static readonly int[] Nodes = [1, 2, 3];

    [Fact]
    public async Task Long_query_must_keep_its_context_beside_commands_that_have_their_own()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftStream<Counting>("library"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        RaftStream<Run> library = cluster.System(1).GetRaftStream<Run>("library");
        Probe quick = new(), slow = new();
        quick.Released.SetResult();
        while (!QueryProfile.Of(typeof(Counting), typeof(Recount)).IsExpectedShort)
        {
            await Elections.RetryAsync(() => library.QueryAsync(new Recount(quick.Id)));
        }

        Task<IEnumerable<long>> report = library.QueryAsync(new Recount(slow.Id));
        await Poll.UntilAsync(() => slow.Runs > 0);
        string stream = await library.ProposeAsync(new Run("generated values"));
        slow.Released.SetResult();

        Assert.Equal([0], await report);
        Assert.Equal(1, slow.Runs);
        Assert.Equal([3], await library.QueryAsync(new Recount(quick.Id)));
        Assert.Equal($"{(await cluster.System(1).GetRaftStream("library").GetStatusAsync()).Stream}", stream);
    }

    [Fact]
    public async Task Example_must_serve_on_three_nodes_with_the_default_timeouts_and_after_all_are_killed()
    {
        using WebProcesses web = new(output);
        await StartAsync();

        await Poll.UntilAsync(async () => await PlaceAsync(1, "a") is HttpStatusCode.OK or HttpStatusCode.UnprocessableEntity);
        Assert.Equal(HttpStatusCode.OK, await PlaceAsync(2, "b"));
        Assert.Equal(HttpStatusCode.UnprocessableEntity, await PlaceAsync(3, "b"));
        await web.KillAsync(Nodes);
        await StartAsync();

        foreach (int node in Nodes)
        {
            Assert.Equal(40.18m, (await web.GetAsync(node, "/revenue")).As<decimal>());
        }

        async Task<HttpStatusCode> PlaceAsync(int node, string number)
        {
            using HttpResponseMessage reply = await web.Http.PutAsJsonAsync(web.UrlOf(node, $"/orders/{number}"), new[] { 19.99m, 0.1m });
            return reply.StatusCode;
        }

        Task StartAsync()
        {
            // From its own folder, where it has the lowest Microsoft.Data.Sqlite that the package allows.
            string built = Path.GetRelativePath(Path.Combine(Repository.Root, "tests/RaftActors.Sqlite.Tests"), AppContext.BaseDirectory);
            string program = Path.Combine(Repository.Root, "examples", "Orders", built, "Orders.dll");
            Array.ForEach(Nodes, node => web.Start(node, web.Application(node, program, web.RaftArguments(node, Nodes))));
            return Task.WhenAll(Nodes.Select(node => web.GetAsync(node, "/health/ready")));
        }
    }

    private sealed class Counting
        : DbContextStateMachine<Library>, IStateMachine<Run>, IApply<Run, string>, IAnswer<Recount, IEnumerable<long>>
    {
        /// <summary>Returns the stream that its keys are derived from.</summary>
        public string Apply(Run command)
        {
            Operations.Run(Db, command.Name);
            return $"{((IGeneratesKeys)this).Stream}";
        }

        public IEnumerable<long> Answer(Recount query)
        {
            Probe probe = Probe.Enter(query.Probe);
            Library first = Db;
            HashSet<long> counts = [];
            do
            {
                counts.Add(first == Db ? Db.Loans.AsNoTracking().LongCount() : -1);
            }
            while (!probe.Released.Task.IsCompleted);

            return counts;
        }
    }
}
