using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>Backups of clusters whose catalog has more nodes than replicas, and what a restore makes of them.</summary>
public sealed class CatalogBackupSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string File => _folder.File("bank.backup");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task One_backup_must_restore_every_stream_to_other_nodes_with_full_fault_tolerance()
    {
        await using HostCluster old = Accounts.Cluster(4);
        await old.StartAllAsync();
        await old.ReadyAsync();
        await old.FillAsync(7);
        await old.StopAsync(4);
        Assert.Equal(8, (await RaftBackup.WriteAsync(old.System(1), File)).Count);
        await old.StopAsync(1, 2, 3);
        using TcpListener oldNode = new(IPEndPoint.Parse(old.Address(1)));
        oldNode.Start();

        // Node 5 is forgotten, and gets its replicas from the others.
        await using HostCluster fresh = Accounts.Cluster(5);
        var written = await Task.WhenAll(Enumerable.Range(1, 4).Select(node => RestoreAsync(fresh, node, 5, [File])));
        await fresh.StartAllAsync();
        await fresh.SettledAsync();

        Assert.Equal([5, 4, 4, 4, 4], fresh.Running.Select(node => fresh.Replicas(node).Length));
        Assert.All(Enumerable.Range(1, 4), node => Assert.Equal(fresh.Replicas(node), written[node - 1].Skip(1).Select(s => s.Id)));
        Assert.All(fresh.Replicas(5), id => Assert.True(RaftStreams.Get(fresh.System(5)).GetStream(id).Definition.Join));
        Assert.True(await fresh.Catalog(2).DeleteAsync("a7"));
        await (await fresh.Catalog(5).CreateAsync("a7")).ProposeAsync(new Deposit(7));
        await fresh.StopAsync(1);
        IReadOnlyList<CatalogStream<Deposit>> all = await fresh.Catalog(5).ListAsync();
        Assert.Equal(new long[] { 2, 3, 4, 5, 6, 7, 8 }, await Task.WhenAll(all.Select(stream => stream.ProposeAsync(new Deposit(1)))));
        Assert.False(oldNode.Pending());
    }

    [Fact]
    public async Task Streams_that_are_deleted_or_created_during_a_backup_must_be_in_neither_its_catalog_nor_its_file()
    {
        await using HostCluster old = Accounts.Cluster(1);
        await old.StartAllAsync();

        // Its 6 MB fill the buffers, so the backup stays within this stream while the catalog changes.
        RaftStream large = await RaftStreams.Get(old.System(1)).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(1),
            Name = "after/the/catalog",
            NodeId = new NodeId(1),
            Members = [new Member(new NodeId(1), MemberKind.Voter, old.Address(1))],
            StateMachine = () => new Blob(),
        });
        await old.FillAsync(3);
        Assert.IsType<ProposalCommitted>(await large.ProposeAsync(new byte[1]));
        Meddler meddler = new(large.Id, async () =>
        {
            await old.Catalog(1).DeleteAsync("a2");
            await old.Catalog(1).CreateAsync("a4");
        });

        IReadOnlyList<StreamBackup> streams = await RaftBackup.WriteAsync(old.System(1), File, null, meddler);

        Assert.Equal(["accounts", "accounts/a1", "accounts/a3", "after/the/catalog"], streams.Select(s => s.Name!).Order().ToArray());
        Assert.Equal(streams, await RaftBackup.VerifyAsync(File));
        await using HostCluster fresh = Accounts.Cluster(1);
        await RestoreAsync(fresh, 1, 1, [File]);
        await fresh.StartAllAsync();
        Assert.Equal(["a1", "a3"], (await fresh.Catalog(1).ListAsync()).Select(s => s.Name));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_stream_without_a_quorum_must_be_named_and_its_loss_be_confirmed()
    {
        await using HostCluster old = Accounts.Cluster(3, o => o.Replicas = 2, "raft-actors.stream-defaults.client-timeout = 3s");
        await old.StartAllAsync();
        await old.ReadyAsync();
        foreach ((string name, uint other) in new[] { ("kept", 2u), ("lost", 3u) })
        {
            await (await old.Catalog(1).CreateAsync(name, [new NodeId(1), new NodeId(other)])).ProposeAsync(new Deposit(5));
        }

        string earlier = _folder.File("earlier.backup");
        await RaftBackup.WriteAsync(old.System(1), earlier, [(await old.OpenAsync(1, "lost")).Id]);
        await System.IO.File.WriteAllTextAsync(File, "the previous backup");
        await old.StopAsync(3);

        const string Lost = "\"outcome\":\"missing\",\"stream_id\":\\d+,\"stream\":\"accounts/lost\"";
        Expect(1, Lost, await old.ToolAsync($"backup --all-streams --out {File}"));
        Assert.Equal("the previous backup", await System.IO.File.ReadAllTextAsync(File));
        string incomplete = $"{File}.incomplete";
        Assert.Matches(Lost, (await Tool.RunAsync("backup", "--verify", incomplete)).MustBe(1).Text);
        Assert.Equal(3, (await RaftBackup.VerifyAllAsync([earlier, incomplete])).Count);

        await using HostCluster fresh = Accounts.Cluster(1);
        string settings = _folder.File("appsettings.json");
        var raft = new { NodeId = 1, OptionsOf(fresh, 1, 1).Nodes };
        await System.IO.File.WriteAllTextAsync(settings, JsonSerializer.Serialize(new { Raft = raft }));
        string restore = $"restore --from {incomplete} --config {settings}";
        (await Tool.RunAsync(restore.Split(' '))).MustBe(2, "--confirm \"restore without 1 stream\"");
        await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(fresh, 1, 1, [incomplete]));
        await RestoreAsync(fresh, 1, 1, [incomplete], new RestoreOptions { AllowIncomplete = true });
        await fresh.StartAllAsync();
        Assert.Equal(6, await Assert.Single(await fresh.Catalog(1).ListAsync()).ProposeAsync(new Deposit(1)));

        // A stream without its catalog gets a new one.
        await using HostCluster alone = Accounts.Cluster(1);
        BackupException noCatalog = await Assert.ThrowsAsync<BackupException>(() => RaftBackup.VerifyAsync(earlier));
        Assert.Equal("accounts", Assert.Single(noCatalog.Missing).Name);
        await RestoreAsync(alone, 1, 1, [earlier], new RestoreOptions { AllowIncomplete = true });
        await alone.StartAllAsync();
        Assert.Equal(5, await alone.BalanceAsync(1, "lost"));
        Assert.Equal(1, await (await alone.Catalog(1).CreateAsync("new")).ProposeAsync(new Deposit(1)));
    }

    /// <summary>As the tool does it: in an actor system without a network.</summary>
    internal static async Task<IReadOnlyList<StreamBackup>> RestoreAsync(
        HostCluster cluster, int node, int nodes, string[] files, RestoreOptions? options = null)
    {
        Config offline = ConfigurationFactory.ParseString("akka { actor.provider = local, loglevel = OFF }");
        ActorSystem system = ActorSystem.Create("restore", offline.WithFallback(OptionsOf(cluster, node, nodes).ToConfig()));
        try
        {
            return await RaftBackup.RestoreAsync(system, files, (options ?? new()) with { Purpose = RestorePurpose.Production });
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static RaftNodeOptions OptionsOf(HostCluster cluster, int node, int nodes) => new()
    {
        NodeId = (uint)node,
        Nodes = Enumerable.Range(1, nodes).ToDictionary(n => $"{n}", cluster.Address),
        DataPath = cluster.DataOf(node),
    };

    private static void Expect(int code, string pattern, (int Code, string Output) run)
    {
        Assert.True(run.Code == code, $"exit code {run.Code}: {run.Output}");
        Assert.Matches(pattern, run.Output);
    }

    /// <summary>Holds up the backup at the start of a stream.</summary>
    private sealed class Meddler(StreamId stream, Func<Task> meddle) : IProgress<BackupProgress>
    {
        public void Report(BackupProgress value)
        {
            if (value.Stream.Id == stream && value.Bytes == 0)
            {
                meddle().GetAwaiter().GetResult();
            }
        }
    }

    private sealed class Blob : IStateMachine
    {
        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
        }

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(new byte[6 << 20], cancellationToken).AsTask();
    }
}
