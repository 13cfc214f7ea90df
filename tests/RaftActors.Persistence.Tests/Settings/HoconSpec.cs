using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Serialization;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Persistence.Tests.Queries;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Settings;

/// <summary>Plain actor systems that are configured by HOCON alone.</summary>
[Trait("Tier", "Quick")]
public sealed class HoconSpec : IAsyncLifetime
{
    private const string Plugins = """
        akka.extensions = ["RaftActors.Persistence.RaftPersistenceExtension, RaftActors.Persistence"]
        akka.persistence.journal.plugin = akka.persistence.journal.raft
        akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.raft
        """;

    private const string Local = "akka.actor.provider = local";
    private const string Marking = "akka.actor.serializers.marking = "
        + "\"RaftActors.Persistence.Tests.Settings.HoconSpec+MarkingSerializer, RaftActors.Persistence.Tests\"";

    private readonly InProcessCluster _cluster = new(1);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("")]
    [InlineData(Local)]
    [InlineData("akka.remote.dot-netty.tcp.port = 0")]
    [InlineData(Local + "\nakka.actor.ask-timeout = 1ms")] // Local, because Akka.Remote starts with an Ask that has this timeout.
    [InlineData("akka.persistence.journal.auto-start-journals = [akka.persistence.journal.raft]")]
    public async Task One_voter_must_keep_events_and_snapshots_over_a_restart(string hocon)
    {
        IActorRef diary = Diary.Start(Start(hocon), "diary");
        await diary.Ask<long>("in the snapshot", Poll.Limit);
        await diary.Ask<long>(new Diary.Compact(), Poll.Limit);
        await diary.Ask<long>("in the journal", Poll.Limit);
        await _cluster.StopAsync(1);

        ActorSystem restarted = Start(hocon);
        using Readers readers = new(restarted);
        Reader<EventEnvelope> live = readers.Start(readers.Journal.AllEvents());
        diary = Diary.Start(restarted, "diary");
        Assert.Equal(["in the snapshot", "in the journal"], await diary.Ask<string[]>(new Diary.Read(), Poll.Limit));
        await diary.Ask<long>("live", Poll.Limit);
        Assert.Equal([2, 3], (await live.TakeAsync(2)).Select(envelope => envelope.SequenceNr));
    }

    [Fact]
    public async Task The_defaults_as_a_fallback_must_do_instead_of_the_extension()
    {
        Config config = ((Config)"akka.extensions = []").WithFallback(VoterOf(_cluster, 1)).WithFallback(RaftPersistence.DefaultConfig());

        Assert.Equal(1, await Diary.Start(_cluster.StartSystem(1, config), "diary").Ask<long>("entry", Poll.Limit));
    }

    [Fact]
    public async Task A_voter_must_be_able_to_share_the_list_of_voters_with_its_clients()
    {
        ActorSystem voter = _cluster.StartSystem(1, ClientOf(_cluster).WithFallback(VoterOf(_cluster, 1)));

        Assert.Equal(1, await Diary.Start(voter, "diary").Ask<long>("entry", Poll.Limit));
    }

    [Fact]
    public async Task A_client_must_keep_to_the_frame_size_of_the_transport_that_it_uses()
    {
        Start("");
        Config transport = $$"""
            akka.remote.enabled-transports = ["raft-actors.transport.tcp"]
            raft-actors.transport.tcp { hostname = "127.0.0.1", port = {{_cluster.Port(2)}}, maximum-frame-size = 32000b }
            """;
        Config config = transport.WithFallback(ClientOf(_cluster)).WithFallback(RaftActors.Transport.RaftTransport.DefaultConfig);
        Incarnation actor = new(_cluster.StartSystem(2, config));

        await actor.WriteAsync(Samples.Bytes(100_000));

        Assert.Single(await actor.RecoverAsync());
    }

    [Theory]
    [InlineData("akka.actor.serialize-messages = on")]
    [InlineData("akka.actor.serialization-settings.allow-unregistered-types = off")]
    public async Task A_client_must_work_under_the_checks_of_serialization(string hocon)
    {
        Start("");
        ActorSystem client = _cluster.StartSystem(2, ((Config)hocon).WithFallback(ClientOf(_cluster)));
        Incarnation actor = new(client);
        await actor.RecoverAsync();

        await actor.WriteAsync(Samples.Bytes(3));
        await actor.SaveAsync(1, Samples.Bytes(3));

        Assert.Single(await actor.RecoverAsync());
        Assert.NotNull(await actor.LoadAsync());
    }

    [Theory]
    [InlineData("akka.persistence { journal.raft.serializer = marking, snapshot-store.raft.serializer = marking }")]
    [InlineData("akka.actor.serialization-bindings { \"System.Object\" = marking }")]
    [InlineData("akka.actor.serialization-bindings { \"System.Object\" = marking }\nakka.persistence.journal.raft.serializer = null")]
    public async Task The_default_serializer_of_a_client_must_store_its_values_without_the_voters_knowing_it(string hocon)
    {
        Start("");
        ActorSystem client = _cluster.StartSystem(2, ((Config)$"{Marking}\n{hocon}").WithFallback(ClientOf(_cluster)));
        using Readers readers = new(client);
        Incarnation actor = new(client);
        Reader<EventEnvelope> live = readers.Start(readers.Journal.AllEvents());
        await actor.RecoverAsync();

        await actor.WriteAsync(new Unbound("event"));
        await actor.SaveAsync(1, new AlsoUnbound("state"));

        Assert.Equal(["marked Unbound { Text = event }"], await actor.RecoverAsync());
        Assert.Equal("marked AlsoUnbound { Text = state }", (await actor.LoadAsync())!.Snapshot);
        Assert.Equal("marked Unbound { Text = event }", (await live.NextAsync()).Event);
        await actor.WriteAsync(new Unbound("next"));
        Assert.Equal(2, (await live.NextAsync()).SequenceNr);
    }

    [Theory]
    [InlineData("akka.persistence.raft.voter = []", "'akka.persistence.raft.voter': is unknown; the settings are voters, stream, timeout")]
    [InlineData("akka.persistence.raft = on", "'akka.persistence.raft' is 'on': must be a section")]
    [InlineData("akka.persistence.journal.raft.voters = [\"a:1\"]", "journal.raft.voters': belongs in the section akka.persistence.raft")]
    [InlineData("akka.persistence.raft.voters = \"a:1\"", "'akka.persistence.raft.voters' is 'a:1': must be a list")]
    [InlineData("akka.persistence.raft.voters { 1 = \"a:1\" }", "must be a list")]
    [InlineData("akka.persistence.raft.voters = [{ host = a }]", "must be a list")]
    [InlineData("akka.persistence.raft.voters = [a]", "'akka.persistence.raft.voters' is 'a': each must be host:port")]
    [InlineData("akka.persistence.raft.voters = [\"OWN\", \"127.0.0.1:1\"]", "lists this node")]
    [InlineData("akka.persistence.raft.stream = \"\"", "'akka.persistence.raft.stream' is '': must be a name")]
    [InlineData("akka.persistence.raft.stream = [a, b]", "must be a name")]
    [InlineData("akka.persistence.raft.timeout = 20", "'akka.persistence.raft.timeout' is '20': must be a time from 1s to 50s")]
    [InlineData("akka.persistence.raft.timeout = soon", "'akka.persistence.raft.timeout' is 'soon': must be a time from 1s to 50s")]
    [InlineData("akka.persistence.raft.timeout = infinite", "'akka.persistence.raft.timeout' is 'infinite': must be a time")]
    [InlineData("akka.persistence.journal.raft.serializer = jsno", "'akka.persistence.journal.raft.serializer' is 'jsno': must be empty")]
    [InlineData("akka.actor.serialize-messages = on", "'akka.actor.serialize-messages' is 'on': must be off on a voter")]
    [InlineData("raft-actors.node-id = 2", "'raft-actors.node-id' is '2': must be one of raft-actors.nodes (1)")]
    [InlineData("raft-actors.journal.plugin = \"\"", "'raft-actors.journal.plugin' is '': the replicated journal cannot store its own log")]
    [InlineData("raft-actors.journal.plugin = akka.persistence.journal.raft", "Set it to \"raft-actors.journal.wal\"")]
    [InlineData("raft-actors.journal.snapshot-plugin = \"\"", "Set it to \"raft-actors.snapshot-store.file\"")]
    [InlineData("raft-actors.journal.snapshot-plugin = akka.persistence.snapshot-store.inmem", "raft-actors.state-directory")]
    [InlineData(Local + "\nraft-actors.nodes.2 = \"127.0.0.1:1\"", "'akka.actor.provider' is 'local': must be remote or cluster")]
    [InlineData(Local + "\nakka.persistence.raft.voters = [\"127.0.0.1:1\"]", "'akka.actor.provider' is 'local': must be remote")]
    public async Task A_wrong_setting_must_fail_the_start_or_the_first_recovery_and_say_what_is_allowed(string hocon, string expected)
    {
        Exception refusal = await Assert.ThrowsAnyAsync<RaftActorsException>(
            () => new Incarnation(Start(hocon.Replace("OWN", _cluster.Address(1), StringComparison.Ordinal))).RecoverAsync());

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_the_extension_a_wrong_setting_must_stop_a_persistent_actor_and_be_logged()
    {
        Config noVoter = ((Config)$"{Plugins}\nakka.extensions = []").WithFallback(RaftPersistence.DefaultConfig());

        await Diary.Start(_cluster.StartSystem(1, noVoter), "diary").WatchAsync().WaitAsync(Poll.Limit);

        await _cluster.WarnedAsync("set raft-actors.node-id and raft-actors.nodes");
    }

    [Fact]
    public void The_read_journal_must_refuse_the_adapters_of_a_foreign_journal()
    {
        ActorSystem system = Start($"{RaftReadJournal.Identifier}.write-plugin = akka.persistence.journal.inmem");

        RaftConfigurationException refusal =
            Assert.Throws<RaftConfigurationException>(() => system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier));

        Assert.Equal($"{RaftReadJournal.Identifier}.write-plugin", refusal.Key);
    }

    internal static Config VoterOf(InProcessCluster cluster, int node) => $$"""
        {{Plugins}}
        raft-actors {
          node-id = {{node}}
          nodes { {{string.Join(", ", cluster.Founders.Select(n => $"{n} = \"{cluster.Address(n)}\""))}} }
          journal.plugin = raft-actors.journal.wal
          journal.snapshot-plugin = raft-actors.snapshot-store.file
          journal.wal.directory = {{JsonSerializer.Serialize(Path.Combine(cluster.DataOf(node), "wal"))}}
          snapshot-store.file.directory = {{JsonSerializer.Serialize(Path.Combine(cluster.DataOf(node), "snapshots"))}}
        }
        """;

    internal static Config ClientOf(InProcessCluster cluster) =>
        $"{Plugins}\nakka.persistence.raft.voters = {JsonSerializer.Serialize(cluster.Founders.Select(cluster.Address))}";

    private ActorSystem Start(string hocon) => _cluster.StartSystem(1, ((Config)$"{hocon}\nunused = 1").WithFallback(VoterOf(_cluster, 1)));

    private sealed record Unbound(string Text);

    private sealed record AlsoUnbound(string Text);

    /// <summary>Reads back another value than it wrote, which shows that it was used.</summary>
    private sealed class MarkingSerializer(ExtendedActorSystem system) : Serializer(system)
    {
        public override int Identifier => 7003;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes($"{obj}");

        public override object FromBinary(byte[] bytes, Type type) => $"marked {Encoding.UTF8.GetString(bytes)}";
    }
}
