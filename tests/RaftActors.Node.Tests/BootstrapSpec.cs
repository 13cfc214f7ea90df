using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Storage that is prepared before a stream runs for the first time, as an application does it: public calls, SQLite and the write-ahead log.</summary>
public sealed class BootstrapSpec : IAsyncLifetime
{
    private static readonly StreamId Stream = new(7);

    private readonly InProcessCluster _cluster = new(3);
    private readonly ImmutableArray<Member> _members;

    public BootstrapSpec() => _members = _cluster.Members;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("sqlite")]
    [InlineData("wal")]
    public async Task Members_that_are_all_prepared_must_begin_with_the_state_and_keep_it(string kind)
    {
        foreach (Member member in _members)
        {
            await Prepare(kind, member.Id.Value, 5, "a", "b", "c");
        }

        Node[] nodes = [.. await Task.WhenAll(_members.Select(m => Start(kind, m.Id.Value, _members)))];
        Node leader = await Leader(nodes);
        ProposalCommitted committed = Assert.IsType<ProposalCommitted>(await leader.Stream.ProposeAsync("d"u8.ToArray()));
        Assert.True(committed.Index > new LogIndex(5));
        foreach (Node node in nodes)
        {
            await node.Stream.UntilAsync(s => s.AppliedIndex >= committed.Index);
            Assert.Equal(["a", "b", "c", "d"], node.Machine.Items);
        }

        StreamStatus status = await leader.Stream.GetStatusAsync();
        Assert.Equal(new LogIndex(5), status.SnapshotIndex);
        Assert.Equal(_members.Select(m => m.Id), status.Membership.Members.Select(m => m.Id));

        // What was prepared outlives the process.
        uint again = leader.Stream.NodeId.Value;
        await Stop(again);
        Node back = await Start(kind, again, _members);
        await back.Stream.UntilAsync(s => s.AppliedIndex >= committed.Index);
        Assert.Equal(["a", "b", "c", "d"], back.Machine.Items);
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("wal")]
    public async Task One_member_that_is_prepared_must_feed_the_others(string kind)
    {
        await Prepare(kind, 1, 1000, [_members[0]], [.. Enumerable.Range(0, 500).Select(i => $"item {i}")]);
        Node first = await Start(kind, 1, [], join: true);
        await first.Stream.UntilAsync(s => s.IsReady && s.Role == Role.Leader);
        Node[] others = [await Start(kind, 2, [], join: true), await Start(kind, 3, [], join: true)];

        Assert.IsType<MembershipCommitted>(await first.Stream.AddMemberAsync(_members[1]));
        Assert.IsType<MembershipCommitted>(await first.Stream.AddMemberAsync(_members[2]));

        ProposalCommitted committed = Assert.IsType<ProposalCommitted>(await first.Stream.ProposeAsync("last"u8.ToArray()));
        foreach (Node node in others)
        {
            await node.Stream.UntilAsync(s => s.AppliedIndex >= committed.Index);
            Assert.Equal(501, node.Machine.Items.Count);
        }
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("wal")]
    public async Task Empty_stream_must_take_its_membership_from_what_was_prepared(string kind)
    {
        foreach (Member member in _members)
        {
            await Prepare(kind, member.Id.Value, 0);
        }

        // Not even its own name is needed any more.
        Node[] nodes = [.. await Task.WhenAll(_members.Select(m => Start(kind, m.Id.Value, [], join: true)))];
        Node leader = await Leader(nodes);
        Assert.IsType<ProposalCommitted>(await leader.Stream.ProposeAsync("a"u8.ToArray()));
        Assert.Equal(3, (await leader.Stream.GetStatusAsync()).Membership.Members.Length);
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("wal")]
    public async Task Storage_that_is_not_empty_must_be_refused_and_left_alone(string kind)
    {
        ImmutableArray<Member> alone = [_members[0]];
        await Prepare(kind, 1, 3, alone, "a");
        BootstrapException e = await Assert.ThrowsAsync<BootstrapException>(() => Prepare(kind, 1, 9, alone, "x"));
        Assert.Contains("not empty", e.Message, StringComparison.Ordinal);
        Assert.Equal((Stream, new NodeId(1)), (e.Stream, e.Node));
        await Assert.ThrowsAsync<BootstrapException>(() => Prepare(kind, 1, 0, alone));

        Node node = await Start(kind, 1, alone);
        await node.Stream.UntilAsync(s => s.IsReady);
        Assert.Equal(["a"], node.Machine.Items);
        e = await Assert.ThrowsAsync<BootstrapException>(() => RaftBootstrap.RunAsync(_cluster.System(1), Options(1, 0, alone, [])));
        Assert.Contains("runs", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_that_are_prepared_from_different_files_must_report_two_histories()
    {
        string nodes = string.Join(", ", _members.Select(m => $"{m.Id} = \"{m.Address}\""));
        foreach (uint node in _members.Select(m => m.Id.Value))
        {
            Config configured = ConfigurationFactory.ParseString($$"""
                raft-actors { node-id = {{node}}, nodes { {{nodes}} } }
                raft-actors.streams = [ { id = 7, name = events, state-machine = "RaftActors.ChainedHashStateMachine, RaftActors" } ]
                """);
            using MemoryStream state = new([node == 1 ? (byte)1 : (byte)2, .. new byte[15]]);
            await RaftBootstrap.RunConfiguredAsync(System("wal", node, configured), Stream, new LogIndex(5), state);
            await Stop(node);
        }

        Node[] started = await Task.WhenAll(_members.Select(m => Start("wal", m.Id.Value, _members)));

        await (await Leader(started[1..])).Stream.UntilAsync(s => s.Health == StreamHealth.Conflict);
        Assert.False((await started[0].Stream.GetStatusAsync()).IsReady);
    }

    [Fact]
    public async Task What_cannot_be_prepared_must_leave_the_storage_empty()
    {
        ImmutableArray<Member> alone = [_members[0]];
        ActorSystem system = System("wal", 1);
        RaftConfigurationException wrong = await Assert.ThrowsAsync<RaftConfigurationException>(() => RaftBootstrap.RunAsync(system, Options(1, 3, alone, []) with { StateMachine = null }));
        Assert.Contains("state-machine", wrong.Key, StringComparison.Ordinal);
        await Assert.ThrowsAsync<RaftConfigurationException>(() => RaftBootstrap.RunAsync(system, Options(1, 0, [_members[1]], [])));
        await Assert.ThrowsAsync<RaftConfigurationException>(() => RaftBootstrap.RunAsync(system, Options(1, 0, [_members[0] with { Kind = MemberKind.Learner }], [])));
        await Assert.ThrowsAsync<BootstrapException>(() => RaftBootstrap.RunAsync(system, Options(1, 3, alone, []) with { StateMachine = () => new Mute() }));
        await Assert.ThrowsAsync<BootstrapException>(() => RaftBootstrap.RunAsync(system, Options(1, 3, alone, []) with { StateMachine = () => throw new InvalidOperationException("no state") }));
        await Assert.ThrowsAsync<BootstrapException>(() => RaftBootstrap.RunAsync(
            system, Options(1, 0, alone, []) with { StateMachine = () => throw new InvalidOperationException("no state") }));
        BootstrapException broken = await Assert.ThrowsAsync<BootstrapException>(() => RaftBootstrap.RunAsync(system, Options(1, 3, alone, ["a", "broken"])));
        Assert.Contains("told to", broken.Message, StringComparison.Ordinal);

        await RaftBootstrap.RunAsync(system, Options(1, 3, alone, ["a"]));
        await Stop(1);
        Node node = await Start("wal", 1, alone);
        await node.Stream.UntilAsync(s => s.IsReady);
        Assert.Equal(["a"], node.Machine.Items);
    }

    private static BootstrapOptions Options(uint node, long last, ImmutableArray<Member> members, string[] items) => new()
    {
        Id = Stream,
        NodeId = new NodeId(node),
        Members = members,
        LastLogIndex = new LogIndex(last),
        StateMachine = () => new ListMachine(items),
    };

    private static async Task<Node> Leader(Node[] nodes)
    {
        RaftStream leader = await Elections.ElectAsync([.. nodes.Select(node => node.Stream)]);
        return nodes.Single(node => node.Stream == leader);
    }

    private Task Prepare(string kind, uint node, long last, params string[] items) => Prepare(kind, node, last, _members, items);

    private async Task Prepare(string kind, uint node, long last, ImmutableArray<Member> members, params string[] items)
    {
        try
        {
            await RaftBootstrap.RunAsync(System(kind, node), Options(node, last, members, items));
        }
        finally
        {
            await Stop(node);
        }
    }

    private async Task<Node> Start(string kind, uint node, ImmutableArray<Member> members, bool join = false)
    {
        ListMachine machine = new([]);
        RaftStream stream = await RaftStreams.Get(System(kind, node)).StartStreamAsync(new StreamDefinition
        {
            Id = Stream,
            NodeId = new NodeId(node),
            Members = members,
            Join = join,
            StateMachine = () => machine,
        });
        return new Node(stream, machine);
    }

    private ActorSystem System(string kind, uint node, Config? more = null)
    {
        string folder = _cluster.DataOf((int)node);
        Directory.CreateDirectory(folder);
        string sqlite = $"provider-name = \"SQLite.MS\", connection-string = {TestHocon.Quote($"Data Source={Path.Combine(folder, "data.db")}")}, auto-initialize = true";
        Config storage = kind == "wal"
            ? ConfigurationFactory.ParseString(
                $$"""
                akka.persistence.journal.plugin = "{{RaftJournal.JournalPluginId}}"
                akka.persistence.snapshot-store.plugin = "{{RaftJournal.SnapshotStorePluginId}}"
                raft-actors.journal.wal { directory = {{TestHocon.Quote($"{folder}/wal")}}, segment-size = 256k }
                raft-actors.snapshot-store.file.directory = {{TestHocon.Quote($"{folder}/snapshots")}}
                """).WithFallback(RaftJournal.DefaultConfig())
            : ConfigurationFactory.ParseString(
                $$"""
                akka.persistence.journal.plugin = "akka.persistence.journal.sql"
                akka.persistence.journal.sql { class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql", {{sqlite}} }
                akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.sql"
                akka.persistence.snapshot-store.sql { class = "Akka.Persistence.Sql.Snapshot.SqlSnapshotStore, Akka.Persistence.Sql", {{sqlite}} }
                """);
        return _cluster.StartSystem((int)node, more?.WithFallback(storage) ?? storage);
    }

    private Task Stop(uint node) => _cluster.StopAsync((int)node);

    private sealed record Node(RaftStream Stream, ListMachine Machine);

    private sealed class Mute : IStateMachine
    {
        public void Apply(CommittedEntries entries)
        {
        }
    }

    private sealed class ListMachine(string[] items) : IStateMachine
    {
        private volatile ImmutableList<string> _items = [.. items];

        public ImmutableList<string> Items => _items;

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                _items = _items.Add(Encoding.UTF8.GetString(entry.Data.Span));
            }
        }

        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            foreach (string item in _items)
            {
                if (item == "broken")
                {
                    throw new InvalidOperationException("told to");
                }

                await destination.WriteAsync(Encoding.UTF8.GetBytes(item + "\n"), cancellationToken);
            }
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            using StreamReader reader = new(source, Encoding.UTF8, leaveOpen: true);
            _items = [.. (await reader.ReadToEndAsync(cancellationToken)).Split('\n', StringSplitOptions.RemoveEmptyEntries)];
        }
    }
}
