using System.Net;
using System.Net.Http.Json;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;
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
    public async Task Tenants_must_keep_their_rows_in_a_restore_and_never_repeat_a_key()
    {
        await using HostCluster old = Libraries(4), restored = Libraries(1);
        await old.StartAllAsync();
        foreach (int node in old.Founders)
        {
            await RunAsync(await Catalog(old, 1).CreateAsync($"t{node}"), "graph");
            await RunAsync(await Catalog(old, node).GetAsync("t1"), "generated values");
        }

        string[] before = await RowsAsync(old);
        string file = old.Folder.File("libraries.backup");
        await RaftBackup.WriteAsync(old.System(1), file);
        await old.StopAllAsync();
        await restored.StartHostAsync(1, null, (akka, _) => akka.WithRaft(raft =>
        {
            (raft.NodeId, raft.DataPath) = (1, restored.DataOf(1));
            raft.Nodes = new Dictionary<string, string> { ["1"] = restored.Address(1) };
        }));
        await RaftBackup.RestoreAsync(restored.System(1), [file], new() { Purpose = RestorePurpose.Production });
        await restored.StopAsync(1);
        await restored.StartAllAsync();

        Assert.Equal(before, await RowsAsync(restored));
        await RunAsync(await Catalog(restored, 1).GetAsync("t1"), "generated values");
        string[] keyed = [.. (await RowsAsync(restored)).Where(row => row.Split(':')[0] is "Authors" or "Loans")];
        Assert.Equal(4 + 15, keyed.Select(row => row.Split('|')[0]).Distinct().Count());

        static HostCluster Libraries(int nodes) => new(nodes, builder => builder.Services.AddRaftCatalog<Librarian, Run>("libraries"))
        {
            Timeouts = $"{InProcessCluster.QuickElections}\nraft-actors.stream-defaults.client-timeout = 30s",
        };

        static RaftCatalog<Run> Catalog(HostCluster cluster, int node) => cluster[node].GetRequiredService<RaftCatalog<Run>>();

        // On a busy machine, the compilation of EF Core's first save can outlast the 10 s of a catalog's command.
        static Task<string> RunAsync(CatalogStream<Run> tenant, string operation)
        {
            string key = Guid.NewGuid().ToString("N");
            return Elections.RetryAsync(() => tenant.ProposeOnceAsync(key, new Run(operation)));
        }

        static async Task<string[]> RowsAsync(HostCluster cluster) =>
        [
            .. (await Task.WhenAll(Enumerable.Range(1, 4).Select(
                async n => await (await Catalog(cluster, 1).GetAsync($"t{n}")).QueryAsync(new Dump())))).SelectMany(rows => rows),
        ];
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
            string program = Path.Combine(Repository.Root, "examples", "StateMachines", "Orders", built, "Orders.dll");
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
