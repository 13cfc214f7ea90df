using System.Collections.Concurrent;
using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Readers;
using RaftActors.Hosting.Tests.Repairs;
using RaftActors.Internal.Configuration;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary><c>raftactors restore --copy</c>, and the unchanged application on its result.</summary>
public sealed class CopySpec : IAsyncLifetime
{
    private const string Reason = "a copy that was restored for reading";

    private static readonly string[] Effects = ["OnLeaderStart", "forwarder", "observer", "reader", "service"];

    private readonly HostCluster _hosts = new(3) { Timeouts = HostCluster.QuickElections };

    private string Settings => _hosts.Folder.File("appsettings.json");

    private string Backup => _hosts.Folder.File("shop.backup");

    private string CopyFolder => _hosts.Folder.File("copy");

    public Task InitializeAsync() => File.WriteAllTextAsync(Settings, JsonSerializer.Serialize(new
    {
        Raft = new
        {
            Nodes = _hosts.Founders.ToDictionary(node => node, _hosts.Address),
            DataPath = _hosts.Folder.File("{NodeId}"),
            WaitForAllFounders = true,
        },
    }));

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact]
    public async Task A_copy_beside_production_must_be_readable_and_act_on_nothing_also_after_its_restart()
    {
        World world = new();
        await Task.WhenAll(_hosts.Founders.Select(node => Task.Run(() => StartAsync(node, world, $"--Raft:NodeId={node}"))));
        await _hosts.ReadyAsync();
        ActorSystem production = _hosts.System(1);
        await production.GetRaftStream<Tick>("clock").ProposeOnceAsync("start", new Tick());
        await production.GetRaftStream<AddAuthor>("library").ProposeOnceAsync("ann", new AddAuthor("Ann"));
        await _hosts.Notes(1).ProposeOnceAsync("first", new Note("first"));
        await Poll.UntilAsync(() => Forwarded(production).ProposeAsync(new byte[1]), outcome => outcome is ProposalCommitted);
        await Poll.UntilAsync(() => Forwarded(production).TakeSnapshotAsync(), snapshot => snapshot is SnapshotCompleted);
        await Poll.UntilAsync(() => Forwarded(production).ProposeAsync(new byte[1]), outcome => outcome is ProposalCommitted);
        await _hosts.FillAsync(2);
        await Poll.UntilAsync(() => world.Seen.Keys.Order(StringComparer.Ordinal).SequenceEqual(Effects));
        await Tool.RetryAsync("backup", "--node", _hosts.Address(1), "--all-streams", "--out", Backup);
        await _hosts.Catalog(1).DeleteAsync("a2");

        int copy = _hosts.NewOutsider();
        (await RestoreAsync(_hosts.Address(copy), "--data-path", CopyFolder))
            .MustBe(0, $"--Raft:DataPath \"{CopyFolder}\" --Raft:NodeId 0");
        World untouched = new();
        HashSet<long> ticks = [];

        // The second start has the settings of another node, which once joined, and whose HOCON names its own folder and port.
        string hocon = $"raft-actors.state-directory = {JsonSerializer.Serialize(Path.Combine(_hosts.DataOf(2), "state"))}\n"
            + $"akka.remote.dot-netty.tcp.port = {_hosts.Port(2)}";
        foreach (string[] node in (string[][])[["--Raft:NodeId=0"], ["--Raft:NodeId=2", "--Raft:Join=true", $"--Raft:Hocon={hocon}"]])
        {
            await StartAsync(copy, untouched, [$"--Raft:DataPath={CopyFolder}", .. node]);
            ActorSystem system = _hosts.System(copy);
            Assert.True(RaftStreams.Get(system).IsCopy);
            Assert.Equal(2, await _hosts.BalanceAsync(copy, "a2"));
            await Poll.UntilAsync(() => _hosts.ReadinessAsync(copy), ready => ready.Status == HealthStatus.Degraded);
            string health = (await _hosts.ReadinessAsync(copy)).Entries["raft-ready"].Description!;
            Assert.Contains($"stream accounts: this node is {Reason}", health);
            Assert.DoesNotContain("accounts/", health);
            ticks.Add(await TicksAsync(system));

            (int notes, LogIndex index) = await _hosts.Notes(copy).QueryWithIndexAsync(new NoteCount());
            await _hosts.Notes(copy).ProposeAsync(new Note("unread"));
            Assert.Equal(new Noted(notes + 1, "unread"), (await _hosts.Notes(copy).SubscribeAsync(index).FirstAsync()).Noted());
            string[] sql = ["sql", "--node", _hosts.Address(copy), "--stream", "library", "SELECT name FROM authors"];
            (await Tool.RunAsync(sql)).MustBe(0, "Ann");
            await ActorRegistry.For(system).Get<AddAuthor>().Ask<long>(new AddAuthor($"Author {notes}"), Poll.Limit);
            string export = _hosts.Folder.File($"library-{notes}.db");
            (await Tool.RunAsync("sqlite", "export", "--node", _hosts.Address(copy), "--stream", "library", "--out", export)).MustBe(0);
            Assert.Contains(Reason, (await Assert.ThrowsAnyAsync<Exception>(() => RaftLocks.Get(system).AcquireAsync("report"))).Message);
            Assert.Contains(Reason, (await Assert.ThrowsAnyAsync<Exception>(() => LockFromOutsideAsync(production, copy))).Message);

            // The application's own actors still name production.
            ActorSelection peer = system.ActorSelection($"akka.tcp://{_hosts.Name}@{_hosts.Address(3)}/user/raft");
            await Assert.ThrowsAsync<ActorNotFoundException>(() => peer.ResolveOne(TimeSpan.FromMilliseconds(500)));

            long before = await TicksAsync(production);
            await Poll.UntilAsync(() => TicksAsync(production), now => now > before + 2);
            ticks.Add(await TicksAsync(system));
            await _hosts.StopAsync(copy);
        }

        Assert.Single(ticks);
        Assert.Empty(untouched.Seen);
        Assert.False(RaftStreams.Get(production).IsCopy);
        (await Tool.RetryAsync("sql", "--node", _hosts.Address(1), "--stream", "library", "SELECT name FROM authors", "--table"))
            .MustBe(0, "(1 row)");
        Assert.Null(await _hosts.Catalog(1).FindAsync("a2"));
        await (await RaftLocks.Get(production).AcquireAsync("report")).DisposeAsync();
        await _hosts.ReadyAsync();
    }

    [Fact]
    public async Task A_copy_must_get_neither_the_address_nor_a_folder_of_production_and_never_become_production()
    {
        await BackUpOneNodeAsync();
        string address = _hosts.Address(_hosts.NewOutsider());

        (await RestoreAsync($"localhost:{_hosts.Port(2)}", "--data-path", CopyFolder)).MustBe(3, "is the address of node 2");
        (await RestoreAsync(address)).MustBe(3, "--data-path");
        (await RestoreAsync("4100")).MustBe(2, "must be HOST:PORT");
        (await RestoreAsync(address, "--members", "counter=1")).MustBe(2, "excludes --members");
        (await RestoreAsync(address, "--as", "production")).MustBe(2, "excludes --as");
        (await RestoreAsync(address, "--data-path", _hosts.DataOf(1))).MustBe(5, "is not empty");
        KeepOnlyState(_hosts.DataOf(1));
        (await RestoreAsync(address, "--data-path", _hosts.DataOf(1))).MustBe(5, "belongs to a node that is no copy");
        Assert.Empty(Directory.GetFileSystemEntries(_hosts.Folder.Path, "copy", SearchOption.AllDirectories));

        (await RestoreAsync(address, "--data-path", CopyFolder)).MustBe(0);
        KeepOnlyState(CopyFolder);
        string[] asProduction = ["restore", "--from", Backup, "--config", Settings, "--as", "production"];
        (await Tool.RunAsync([.. asProduction, "--node-id", "1", "--data-path", CopyFolder]))
            .MustBe(5, "belongs to a copy");

        static void KeepOnlyState(string data) =>
            Array.ForEach(["log", "snapshots"], part => TemporaryFolder.Delete(Path.Combine(data, part)));
    }

    [Fact]
    public async Task A_node_with_HOCON_must_list_only_itself()
    {
        await BackUpOneNodeAsync();
        int copy = _hosts.NewOutsider();
        string file = _hosts.Folder.File("copy.conf");
        string[] restore = ["restore", "--from", Backup, "--config", file, "--copy", _hosts.Address(copy)];

        Write($"2 = \"{_hosts.Address(2)}\"");
        (await Tool.RunAsync(restore)).MustBe(3, "lists only itself");
        Write("");
        (await Tool.RunAsync(restore)).MustBe(0, "raftactors node --config");
        Write($"2 = \"{_hosts.Address(2)}\"");
        (await Tool.RunAsync("node", "--config", file)).MustBe(3, "lists only itself");

        void Write(string other) => File.WriteAllText(file, $$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "{{_hosts.HostName}}", port = {{_hosts.Port(copy)}} }
            akka.persistence.journal.plugin = "raft-actors.journal.wal"
            akka.persistence.snapshot-store.plugin = "raft-actors.snapshot-store.file"
            raft-actors {
              node-id = 1
              nodes { 1 = "{{_hosts.Address(copy)}}"
                {{other}} }
              streams = [ { name = counter, state-machine = "RaftActors.ChainedHashStateMachine, RaftActors" } ]
              journal.wal.directory = {{JsonSerializer.Serialize(Path.Combine(CopyFolder, "log"))}}
              snapshot-store.file.directory = {{JsonSerializer.Serialize(Path.Combine(CopyFolder, "snapshots"))}}
              state-directory = {{JsonSerializer.Serialize(Path.Combine(CopyFolder, "state"))}}
            }
            """);
    }

    [Fact]
    public async Task The_marker_must_keep_its_format_and_a_damaged_one_must_stop_the_start()
    {
        const string Frozen = "RaftActors copy 1\n7\nlocalhost:4100\n";
        string state = Path.Combine(CopyFolder, "state"), file = Path.Combine(state, "copy");
        CopyMarker marker = new(new NodeId(7), "localhost:4100");

        CopyMarker.Prepare(state, marker);

        Assert.Equal(Frozen, await File.ReadAllTextAsync(file));
        Assert.Equal(marker, CopyMarker.Find(state));
        foreach (string damaged in (string[])["", Frozen[..^2], Frozen.Replace("copy 1", "copy 2", StringComparison.Ordinal)])
        {
            await File.WriteAllTextAsync(file, damaged);
            Exception refusal = await Assert.ThrowsAsync<RaftConfigurationException>(
                () => StartAsync(1, new World(), "--Raft:NodeId=1", $"--Raft:DataPath={CopyFolder}"));
            Assert.Contains("Restore the copy again", refusal.Message);
        }
    }

    private static RaftStream Forwarded(ActorSystem system) => system.GetRaftStream("forwarded");

    private static Task<long> TicksAsync(ActorSystem system) =>
        Poll.RetryAsync(async () => await system.GetRaftStream<Tick>("clock").QueryAsync(new Ticks()), e => e is QueryFailedException);

    private async Task LockFromOutsideAsync(ActorSystem outside, int copy)
    {
        StreamClientOptions options = new() { Stream = RaftStreamOptions.IdOf("raft-locks"), Members = [_hosts.Address(copy)] };
        IActorRef client = outside.ActorOf(StreamClient.Props<byte[]>(outside, options));
        try
        {
            await client.Ask<byte[]>(new byte[1], Poll.Limit);
        }
        finally
        {
            outside.Stop(client);
        }
    }

    private Task<ProcessResult> RestoreAsync(string address, params string[] more) =>
        Tool.RunAsync(["restore", "--from", Backup, "--config", Settings, "--copy", address, .. more]);

    private async Task BackUpOneNodeAsync()
    {
        await _hosts.StartHostAsync(1, null, (akka, _) => akka
            .WithRaft(node => (node.NodeId, node.Nodes["1"], node.DataPath) = (1, _hosts.Address(1), _hosts.DataOf(1)))
            .WithRaftStream<Counter>("counter"));
        await _hosts.System(1).GetRaftStream<Add, long>("counter").ProposeAsync(new Add(1));
        await RaftBackup.WriteAsync(_hosts.System(1), Backup);
        await _hosts.StopAsync(1);
    }

    private Task<IServiceProvider> StartAsync(int node, World world, params string[] arguments) => _hosts.StartHostAsync(
        node,
        host =>
        {
            host.Configuration.AddJsonFile(Settings).AddCommandLine(arguments);
            host.Services.AddSingleton(world).AddRaftCatalog<Account, Deposit>("accounts")
                .AddRaftReader<Outbox>("notes", "outbox").AddRaftLeaderService<Service>("accounts");
        },
        (akka, configuration) => akka
            .WithRaft(configuration.GetSection("Raft"))
            .WithRaftLease()
            .WithRaftPersistence(journal => journal.Voters = [.. _hosts.Founders.Select(_hosts.Address)])
            .WithRaftClient<AddAuthor>("library", client => client.Members = [.. _hosts.Founders.Select(_hosts.Address)])
            .WithRaftStream<Clock>("clock", stream => stream.Observer = world)
            .WithRaftStream<Library>("library", stream => stream.Members = _hosts.Members)
            .WithRaftStream<Notes>("notes")
            .AddStartup((system, _) => RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
            {
                Id = new StreamId(9),
                Name = "forwarded",
                NodeId = RaftStreams.Get(system).Settings.NodeId,
                Members = _hosts.Members,
                StateMachine = () => new Forwarder(world),
            })));

    public sealed record Tick;

    public sealed record Ticks : IQuery<long>;

    /// <summary>Records which parts of the application have acted.</summary>
    public sealed class World : IStreamObserver
    {
        public ConcurrentDictionary<string, bool> Seen { get; } = new();

        public void OnLeaderStart(Term term) => Seen["observer"] = true;
    }

    /// <summary>Once started it always has a timer, so every backup holds one that is soon overdue.</summary>
    public sealed class Clock(World world) : IStateMachine<Tick>, ITimedApply<Tick>, IAnswer<Ticks, long>
    {
        private long _ticks;

        public void Apply(Tick command, IApplyContext context)
        {
            context.Schedule("next", command, TimeSpan.FromMilliseconds(100));
            _ticks++;
        }

        public long Answer(Ticks query) => _ticks;

        public void OnLeaderStart(Term term) => world.Seen["OnLeaderStart"] = true;
    }

    public sealed class Outbox(World world) : IRaftReader<Note>
    {
        public Task ReadAsync(AppliedCommand<Note> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            Task.FromResult(world.Seen["reader"] = true);
    }

    public sealed class Service(World world) : ILeaderService
    {
        public Task RunAsync(LeaderContext leader, CancellationToken cancellationToken) => Task.FromResult(world.Seen["service"] = true);
    }

    private sealed class Forwarder(World world) : ILogForwarder
    {
        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries) => world.Seen["forwarder"] = true;

        public LogIndex SnapshotUpTo(LogIndex applied) => applied;

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) => Task.CompletedTask;

        public void OnBeginBehind(LogIndex index) => world.Seen["forwarder"] = true;
    }
}
