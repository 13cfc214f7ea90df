extern alias Node;

using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Persistence.Tests.Erasure;

/// <summary>In real time, because what counts is the bytes of real files.</summary>
public sealed class EraseSpec
{
    private const string Name = "Erika Mustermann";
    private const string Confirmed = "purge deleted data";

    // Small files are quicker to search, and a copy is deleted five retry intervals after its last use.
    private const string Quick = """
        raft-actors.journal.wal.segment-size = 1MiB
        raft-actors.stream-defaults { snapshot-retry-interval = 100ms, idempotency-key-retention = 1s }
        """;

    [Fact]
    public async Task Deleted_events_and_snapshots_must_be_in_no_backup_and_after_a_purge_in_no_file()
    {
        await using HostCluster cluster = new(3, streams: akka => akka.WithRaftPersistence()) { Settings = Quick };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await Diary.Start(cluster.System(1), "other").Ask<long>("kept");
        IActorRef person = cluster.System(2).ActorOf(Props.Create(() => new Person()));

        // More events than one command removes, and a snapshot that is stored in parts.
        await person.Ask<SaveSnapshotSuccess>(3000);
        await person.Ask<DeleteSnapshotsSuccess>(new Forget(Name));
        await BackUpWithoutNameAsync(cluster);
        Assert.All(cluster.Founders, node => Assert.NotEmpty(ByteSearch.FilesWith(cluster.DataOf(node), Name)));

        await cluster.StopAsync(3);
        await cluster.ElectAsync();
        (int code, string output) = await RunAsync(cluster, "purge", "--confirm", Confirmed);
        Assert.True(code == 1 && output.Contains($"node 3, all files at {cluster.Address(3)}", StringComparison.Ordinal), output);
        Assert.Empty(ByteSearch.FilesWith(cluster.DataOf(1), Name).Concat(ByteSearch.FilesWith(cluster.DataOf(2), Name)));

        await cluster.StartAsync(3);
        await PurgeAsync(cluster);
        await cluster.LoggedAsync("Node 3: an operator has purged");
        await cluster.StopAllAsync();
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        Assert.Equal(["kept"], await Diary.Start(cluster.System(3), "other").Ask<string[]>(new Diary.Read()));
        Assert.Empty(ByteSearch.FilesWith(cluster.Folder.Path, Name));
    }

    [Fact]
    public async Task A_purge_must_cover_typed_streams_tenants_events_and_expired_keys_and_name_the_readers_that_hold_data()
    {
        await using HostCluster cluster = new(
            3,
            builder => builder.Services.AddRaftCatalog<PeopleOnDisk, IPersonCommand>("shops", options => options.Replicas = 2)
                .AddRaftReader<Outbox>("people", "outbox"),
            akka => akka.WithRaftStream<PeopleInMemory>("people"))
        {
            Settings = $"{Quick}\nraft-actors.stream-defaults {{ election-timeout-min = 1s, election-timeout-max = 2s }}",
        };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        RaftStream<IPersonCommand> people = cluster.System(1).GetRaftStream<IPersonCommand>("people");
        RaftCatalog<IPersonCommand> shops = cluster[1].GetRequiredService<RaftCatalog<IPersonCommand>>();
        CatalogStream<IPersonCommand>[] tenants = await Task.WhenAll(shops.CreateAsync("a"), shops.CreateAsync("gone"));
        await people.HoldLogAsync("archive", LogIndex.Zero);
        await Task.WhenAll(people.ProposeAsync(new Enrol("Bob")), tenants[0].ProposeAsync(new Enrol("Bob")));
        await people.ProposeOnceAsync($"key of {Name}", new Enrol(Name));
        foreach (CatalogStream<IPersonCommand> tenant in tenants)
        {
            // A call through another node would have its result stored in a session.
            RaftCatalog<IPersonCommand> holder = cluster[(int)tenant.Nodes[0].Value].GetRequiredService<RaftCatalog<IPersonCommand>>();
            CatalogStream<IPersonCommand> there = await Poll.UntilAsync(() => holder.GetAsync(tenant.Name), each => each.Local is not null);
            await there.Local!.ProposeOnceAsync(Name, new Enrol(Name));
        }

        await people.Stream.TakeSnapshotAsync();
        await Task.WhenAll(people.ProposeAsync(new Forget(Name)), tenants[0].ProposeAsync(new Forget(Name)), shops.DeleteAsync("gone"));

        // It is never delivered to a reader, but it is in the log.
        await Assert.ThrowsAsync<CommandRejectedException>(() => people.ProposeAsync(new Forget(Name)));

        (int code, string output) = await RunAsync(cluster, "purge");
        Assert.True(code == 1 && output.Contains("node 1, 2, 3, stream people: reader 'archive' holds", StringComparison.Ordinal), output);
        Assert.Contains($"Nothing was changed. To purge, add: --confirm \"{Confirmed}\"", output, StringComparison.Ordinal);
        Assert.DoesNotContain("outbox", output, StringComparison.Ordinal);
        Assert.Equal(new Enrol("Bob"), (await people.SubscribeAsync().FirstAsync()).Command);
        (_, output) = await RunAsync(cluster, "purge", "--stream", "peple");
        Assert.Contains("no node runs a stream 'peple'", output, StringComparison.Ordinal);

        await people.ReleaseLogAsync("archive");
        await PurgeAsync(cluster);
        await BackUpWithoutNameAsync(cluster);
        Assert.Equal(["Bob"], await people.QueryAsync(new Everybody()));
        Assert.Equal(["Bob"], await tenants[0].QueryAsync(new Everybody()));
        Assert.False(cluster.HasLogged("has lost commands"));
    }

    [Fact]
    public async Task A_purge_must_leave_a_reader_its_commands_and_name_the_folders_that_it_does_not_change()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftStream<PeopleOnDisk>("people")) { Settings = Quick };
        await cluster.StartAllAsync();
        RaftStream<IPersonCommand> people = cluster.System(1).GetRaftStream<IPersonCommand>("people");
        await people.ProposeAsync(new Enrol(Name));
        await people.ProposeAsync(new Forget(Name));
        LogIndex position = (await people.QueryWithIndexAsync(new Everybody())).Index;
        await people.HoldLogAsync("archive", position);
        await people.ProposeAsync(new Enrol("Bob"));
        string state = Directory.GetDirectories(cluster.DataOf(1), "*-state", SearchOption.AllDirectories).Single();
        string aside = Directory.CreateDirectory(Path.Combine(state, "foreign-1")).FullName;

        (int code, string output) = await RunAsync(cluster, "purge", "--stream", "people", "--confirm", Confirmed);

        Assert.True(code == 1 && output.Contains($"holds the commands after index {position}", StringComparison.Ordinal), output);
        Assert.Contains($"folder {aside}: it was set aside", output, StringComparison.Ordinal);
        Assert.Empty(ByteSearch.FilesWith(cluster.Folder.Path, Name));
        Assert.Equal(new Enrolled("Bob"), (await people.SubscribeAsync(position).FirstAsync()).Events.Single());
    }

    [Fact]
    public async Task A_backup_must_lack_expired_keys_however_many_have_expired_at_once()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftStream<PeopleOnDisk>("people")) { Settings = Quick };
        await cluster.StartAllAsync();
        RaftStream<IPersonCommand> people = cluster.System(1).GetRaftStream<IPersonCommand>("people");
        await Task.WhenAll(Enumerable.Range(1, 500).Select(n => people.ProposeOnceAsync($"{Name} {n}", new Forget("nobody"))));
        await people.ProposeOnceAsync("last", new Forget("nobody"));

        // The key is taken for another command once it has expired, and all earlier ones with it.
        await Poll.RetryAsync(() => people.ProposeOnceAsync("last", new Enrol("Bob")), e => e is ProposalFailedException);

        await BackUpWithoutNameAsync(cluster);
    }

    [Fact]
    public async Task A_purge_must_pass_a_stream_that_a_node_has_never_joined_and_name_the_keys_that_keep_results()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftStream<PeopleInMemory>("people"));
        await cluster.StartAllAsync();
        await cluster.StartAsync(2);
        await cluster.System(1).GetRaftStream<IPersonCommand>("people").ProposeOnceAsync("key", new Enrol(Name));

        (int code, string output) = await RunAsync(cluster, 2, "purge", "--confirm", Confirmed);

        Assert.True(code == 0 && output.Contains("node 1, stored results: keys keep them for", StringComparison.Ordinal), output);
        Assert.Contains("Purged 2 nodes.", output, StringComparison.Ordinal);
    }

    private static async Task PurgeAsync(HostCluster cluster)
    {
        (int code, string output) = await RunAsync(cluster, "purge", "--confirm", Confirmed);
        Assert.True(code == 0, output);
        Assert.Empty(ByteSearch.FilesWith(cluster.Folder.Path, Name));
    }

    private static async Task BackUpWithoutNameAsync(HostCluster cluster)
    {
        string file = cluster.Folder.File("all.backup");
        await RaftBackup.WriteAsync(cluster.System(1), file);
        Assert.Empty(ByteSearch.FilesWith(file, Name));
    }

    private static Task<(int Code, string Output)> RunAsync(HostCluster cluster, params string[] words) => RunAsync(cluster, 1, words);

    private static async Task<(int Code, string Output)> RunAsync(HostCluster cluster, int node, params string[] words)
    {
        StringBuilder output = new();
        string[] arguments = [.. words, "--node", cluster.Address(node)];
        int code = await ConsoleCapture.RunAsync(() => Node::RaftActors.Node.Program.Main(arguments), output);
        return (code, output.ToString());
    }

    private sealed class Outbox : IRaftReader<IPersonCommand>
    {
        public Task ReadAsync(AppliedCommand<IPersonCommand> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            Task.CompletedTask;
    }

    private sealed class Person : ReceivePersistentActor
    {
        private IActorRef _asker = ActorRefs.Nobody;

        public Person()
        {
            Command<int>(events =>
            {
                string[] all = [.. Enumerable.Repeat(Name, events)];
                _asker = Sender;
                PersistAll(all, _ => { });
                DeferAsync(0, _ => SaveSnapshot(all));
            });
            Command<Forget>(_ =>
            {
                _asker = Sender;
                DeleteMessages(LastSequenceNr);
            });
            Command<DeleteMessagesSuccess>(_ => DeleteSnapshots(SnapshotSelectionCriteria.Latest));
            CommandAny(outcome => _asker.Tell(outcome));
        }

        public override string PersistenceId => "person-1";
    }
}
