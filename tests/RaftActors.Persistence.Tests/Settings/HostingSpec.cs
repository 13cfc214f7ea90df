using System.Text;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Persistence.Tests.Queries;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Settings;

/// <summary>The ways to set the plugins up with Akka.Hosting.</summary>
public sealed class HostingSpec
{
    [Theory]
    [InlineData("""{ "Voter": ["127.0.0.1:1"] }""", "'Voter'")]
    [InlineData("""{ "Voters": "127.0.0.1:1" }""", "'Persistence:Voters' is '127.0.0.1:1': must be a list")]
    [InlineData("""{ "Voters": ["nowhere"] }""", "is 'nowhere': each must be host:port")]
    [InlineData("""{ "Timeout": "20" }""", "'Timeout' is '20.00:00:00': must be between 1 and 50 seconds, such as 00:00:20")]
    [InlineData("""{ "Timeout": "20s" }""", "Persistence:Timeout")]
    [InlineData("""{ "Stream": "" }""", "must be a name")]
    [InlineData("""{ "Tls": true }""", "must be a section")]
    [InlineData("""{ "IsDefaultPlugin": true }""", "call WithRaft")]
    public async Task A_mistake_in_appsettings_must_stop_the_start(string section, string expected)
    {
        await using HostCluster cluster = new(1);

        Exception refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartClientAsync(cluster, section));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_must_take_its_options_from_appsettings_and_its_health_follow_the_voters()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftPersistence(options => options.Stream = "größe+1"));
        await cluster.StartAllAsync();
        IServiceProvider client = await StartClientAsync(
            cluster, $$"""{ "Voters": ["{{cluster.Address(1)}}"], "Stream": "größe+1", "Timeout": "00:00:30" }""");
        HealthCheckService health = client.GetRequiredService<HealthCheckService>();

        Assert.Equal(1, await Diary.Start(client.GetRequiredService<ActorSystem>(), "diary").Ask<long>("entry", Poll.Limit));
        Assert.NotNull(cluster.System(1).GetRaftStream("größe+1"));
        await Poll.UntilAsync(CheckAsync, all => all.Count(entry => entry.Status == HealthStatus.Healthy) == 2);
        await cluster.StopAsync(1);
        Assert.All(await CheckAsync(), entry => Assert.Contains("No majority", entry.Description, StringComparison.Ordinal));

        async Task<HealthReportEntry[]> CheckAsync() =>
            [.. (await health.CheckHealthAsync(check => check.Tags.Contains("persistence"))).Entries.Values];
    }

    [Fact]
    public async Task Plugins_with_other_identifiers_must_have_their_own_settings_and_share_the_stream()
    {
        await using HostCluster cluster = new(1, streams: akka => akka
            .WithRaftPersistence(options => options.IsDefaultPlugin = false)
            .WithCustomSerializer("coins", [typeof(HostingSpec)], system => new Samples.CoinSerializer(system))
            .WithJournalAndSnapshot(
                new RaftJournalOptions(identifier: "orders") { Serializer = "coins" },
                new RaftSnapshotOptions(identifier: "orders"),
                journal => journal.AddEventAdapter<Shouting>("shouting", [typeof(string)]),
                null)
            .WithJournal(new RaftJournalOptions(isDefaultPlugin: false, "sharding")));
        await cluster.StartAllAsync();
        using Readers readers = new(cluster.System(1));
        Incarnation actor = new(cluster.System(1));
        await actor.RecoverAsync();

        await actor.WriteAsync("quiet");
        await actor.SaveAsync(1, "state");

        Assert.Equal(["QUIET"], await readers.EventsAsync(readers.Journal.CurrentAllEvents()));
        Incarnation other = new(cluster.System(1), actor.Id, "akka.persistence.journal.sharding", RaftPersistence.SnapshotStorePluginId);
        Assert.Equal(["quiet"], await other.RecoverAsync());
        Assert.Equal("state", (await other.LoadAsync())!.Snapshot);
    }

    [Fact]
    public async Task A_log_in_the_replicated_journal_itself_must_stop_the_start()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftPersistence())
        {
            Settings = "raft-actors.journal.plugin = \"\"",
        };

        Assert.Equal("raft-actors.journal.plugin", (await Assert.ThrowsAsync<RaftConfigurationException>(() => cluster.StartAsync(1))).Key);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Another_journal_of_the_application_must_be_replaced_only_on_request(bool isAddedFirst)
    {
        const string Journal = "akka.persistence.journal.plugin = akka.persistence.journal.sql";
        bool isTold = false;
        await using HostCluster cluster = new(1, streams: akka => akka
            .AddHocon(isAddedFirst ? Journal : "a = b", HoconAddMode.Append)
            .WithRaftPersistence(isTold ? options => options.IsDefaultPlugin = true : null)
            .AddHocon(isAddedFirst ? "a = b" : Journal, HoconAddMode.Append));

        Assert.Equal("IsDefaultPlugin", (await Assert.ThrowsAsync<RaftConfigurationException>(() => cluster.StartAsync(1))).Key);

        isTold = true;
        cluster.Move(1);
        await cluster.StartAsync(1);
        Assert.Equal(1, await Diary.Start(cluster.System(1), "diary").Ask<long>("entry", Poll.Limit));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_journal_that_a_later_call_makes_the_default_must_stop_the_start(bool isSet)
    {
        await using HostCluster cluster = new(1, streams: akka => akka
            .WithRaftPersistence(isSet ? options => options.IsDefaultPlugin = true : null)
            .AddHocon("akka.persistence.journal.plugin = akka.persistence.journal.sql", HoconAddMode.Prepend));

        RaftConfigurationException refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => cluster.StartAsync(1));

        Assert.Equal("IsDefaultPlugin", refusal.Key);
        Assert.Contains("makes akka.persistence.journal.sql the default journal", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_that_earlier_settings_override_must_stop_the_start()
    {
        Assert.Equal("Stream", await RefusedKeyAsync(akka => akka
            .WithRaftPersistence(options => options.Stream = "orders").WithRaftPersistence(options => options.Stream = "stock")));
        Assert.Equal("Voters", await RefusedKeyAsync(akka => akka
            .AddHocon(RaftPersistence.DefaultConfig(), HoconAddMode.Append).WithRaftPersistence(o => o.Voters = ["127.0.0.1:1"])));

        static async Task<string> RefusedKeyAsync(Action<AkkaConfigurationBuilder> setup)
        {
            await using HostCluster cluster = new(1, streams: setup);
            return (await Assert.ThrowsAsync<RaftConfigurationException>(() => cluster.StartAsync(1))).Key;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_start_must_be_able_to_wait_for_a_persistent_actor(bool isRegisteredFirst)
    {
        long written = 0;
        await using HostCluster cluster = new(
            1, streams: akka => _ = isRegisteredFirst ? Write(akka).WithRaftPersistence() : Write(akka.WithRaftPersistence()));

        await cluster.StartAllAsync();

        Assert.Equal(1, written);

        AkkaConfigurationBuilder Write(AkkaConfigurationBuilder akka) =>
            akka.WithActors(async (system, _) => written = await Diary.Start(system, "diary").Ask<long>("entry", Poll.Limit));
    }

    [Fact]
    public async Task More_actors_than_may_recover_at_once_must_wait_for_the_quorum_beyond_the_timeout()
    {
        await using HostCluster cluster = new(2, streams: akka => akka.WithRaftPersistence(o => o.Timeout = TimeSpan.FromSeconds(6)));
        await cluster.StartAsync(1);
        Task<string[][]> recovered = Task.WhenAll(Enumerable.Range(0, 60)
            .Select(i => Diary.Start(cluster.System(1), $"diary {i}").Ask<string[]>(new Diary.Read(), Poll.Limit)));
        await cluster.WarnedAsync("waiting for a majority");

        await cluster.StartAsync(2);
        await cluster.ElectAsync();

        Assert.All(await recovered, Assert.Empty);
    }

    private static Task<IServiceProvider> StartClientAsync(HostCluster cluster, string section) => cluster.StartHostAsync(
        cluster.NewOutsider(),
        host =>
        {
            host.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Persistence": {{section}} }""")));
            host.Services.AddHealthChecks();
        },
        (akka, configuration) => akka.WithRemoting("127.0.0.1", cluster.NewPort()).WithRaftPersistence(
            configuration.GetSection("Persistence"), journal => journal.WithHealthCheck(), snapshots => snapshots.WithHealthCheck()));

    private sealed class Shouting : IEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => evt;

        public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(((string)evt).ToUpperInvariant());
    }
}
