using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Persistence.Tests.Operations;

/// <summary>The journal is operated like any stream, with the real tool, while an application without a member keeps running.</summary>
public sealed class ProceduresSpec
{
    [Fact]
    public async Task After_a_restore_a_surviving_actor_and_a_projection_that_is_ahead_must_be_refused_and_no_offset_be_used_again()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftPersistence());
        await cluster.StartAllAsync();
        ActorSystem application = await StartApplicationAsync(cluster);
        IActorRef survivor = Diary.Start(application, "diary");
        string large = new('x', 300_000);
        await survivor.Ask<long>(large, Poll.Limit);
        await survivor.Ask<long>(new Diary.Compact(), Poll.Limit);
        await survivor.Ask<long>("kept", Poll.Limit);
        string backup = cluster.Folder.File("journal.backup");
        await Tool.RetryAsync("backup", "--node", cluster.Address(1), "--all-streams", "--out", backup);
        await survivor.Ask<long>("lost", Poll.Limit);
        EventEnvelope[] before = await ReadAsync(application, Offset.NoOffset());

        await cluster.StopAsync(1);
        Directory.Delete(cluster.DataOf(1), recursive: true);
        string settings = cluster.Folder.File("appsettings.json");
        Dictionary<int, string> nodes = new() { [1] = cluster.Address(1) };
        await File.WriteAllTextAsync(
            settings, JsonSerializer.Serialize(new { Raft = new { NodeId = 1, DataPath = cluster.DataOf(1), Nodes = nodes } }));
        (await Tool.RunAsync("restore", "--from", backup, "--config", settings, "--as", "production")).MustBe(0);
        await cluster.StartAsync(1);
        await Poll.RetryAsync(() => ReadAsync(application, Offset.NoOffset()), e => e is QueryFailedException);

        // Its session is gone too, so the first attempt may end as unknown instead. Either way the actor stops, and nothing is stored.
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => survivor.Ask<long>("builds on the lost event", Poll.Limit));
        IActorRef recovered = Diary.Start(application, "diary");
        Assert.Equal(3, await recovered.Ask<long>("new", Poll.Limit));
        Assert.Equal([large, "kept", "new"], await recovered.Ask<string[]>(new Diary.Read(), Poll.Limit));
        EventEnvelope next = Assert.Single(await ReadAsync(application, before[0].Offset));
        Assert.True(next.Offset.CompareTo(before[1].Offset) > 0, $"{next} has the offset of {before[1]}");
        RaftActorsException lost = await Assert.ThrowsAnyAsync<RaftActorsException>(() => ReadAsync(application, before[1].Offset));
        Assert.Contains($"continue after offset {((Sequence)before[0].Offset).Value}", lost.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_node_must_get_the_whole_journal_and_an_actor_must_not_notice_that_a_voter_is_replaced()
    {
        await using HostCluster cluster = new(2, streams: akka => akka.WithRaftPersistence())
        {
            Settings = "raft-actors.stream-defaults { snapshot-every-entries = 10, snapshot-reserved-entries = 1 }",
        };
        await cluster.StartAllAsync();
        ActorSystem application = await StartApplicationAsync(cluster);
        IActorRef diary = Diary.Start(application, "diary");
        string[] entries = [.. Enumerable.Range(1, 40).Select(i => $"entry {i}")];
        foreach (string entry in entries)
        {
            await diary.Ask<long>(entry, Poll.Limit);
        }

        await cluster.StartAsync(3);
        string successor = cluster.Address(3);
        await Tool.RetryAsync("nodes", "replace", "--node", cluster.Address(2), "--id", "1", "--with", "3", "--address", successor);
        await cluster.StopAsync(1);

        Assert.Equal(41, await diary.Ask<long>("afterwards", Poll.Limit));
        await cluster.System(3).GetRaftStream("raft-persistence").UntilAsync(status => status.IsReady);
        string[] expected = [.. entries, "afterwards"];
        Assert.Equal(expected, await Diary.Start(cluster.System(3), "diary").Ask<string[]>(new Diary.Read(), Poll.Limit));
    }

    [Fact]
    public async Task With_TLS_the_role_client_must_be_enough_and_the_stream_must_have_metrics()
    {
        await using HostCluster cluster = new(1);
        using TestAuthority authority = new("journal");
        await File.WriteAllTextAsync(cluster.Folder.File("authority.pem"), authority.Pem);
        string[] voter =
        [
            "Raft:NodeId=1", $"Raft:Nodes:1={cluster.Address(1)}", $"Raft:DataPath={cluster.DataOf(1)}", "Raft:Tls:Clients:0=web",
            "Persistence:Stream=secured-journal", .. Tls("Raft", "node1"),
        ];
        await cluster.StartHostAsync(1, host => host.Configuration.AddCommandLine(voter), (akka, configuration) => akka
            .WithRaft(configuration.GetSection("Raft"))
            .WithRaftPersistence(configuration.GetSection("Persistence")));
        string[] client = ["Persistence:Stream=secured-journal", .. Tls("Persistence", "web")];
        ActorSystem application = await StartApplicationAsync(cluster, client);
        Task<EventEnvelope> live = application.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
            .AllEvents().Skip(1).RunWith(Sink.First<EventEnvelope>(), application.Materializer());

        IActorRef diary = Diary.Start(application, "diary");
        await diary.Ask<long>("first", Poll.Limit);
        await diary.Ask<long>("second", Poll.Limit);

        Assert.Equal("second", (await live.WaitAsync(Poll.Limit)).Event);
        Assert.Equal("akka.ssl.tcp", ((ExtendedActorSystem)application).Provider.DefaultAddress.Protocol);
        ConcurrentBag<string> measured = [];
        using MeterListener listener = new() { InstrumentPublished = (instrument, own) => own.EnableMeasurementEvents(instrument) };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
            measured.Add(value > 0 && tags.ToArray().Any(tag => tag.Value is "secured-journal") ? instrument.Name : ""));
        listener.Start();
        await Poll.UntilAsync(
            () =>
            {
                listener.RecordObservableInstruments();
                return measured.Contains("raftactors.commit.index");
            },
            what: "the stream has a commit index");

        string[] Tls(string section, string name)
        {
            authority.IssueTo(cluster.Folder.File($"{name}.pfx"), name);
            return
            [
                $"{section}:Tls:Certificate={cluster.Folder.File($"{name}.pfx")}", $"{section}:Tls:Password={TestAuthority.Password}",
                $"{section}:Tls:Authority={cluster.Folder.File("authority.pem")}", $"{section}:Tls:Members:1=node1",
            ];
        }
    }

    private static async Task<ActorSystem> StartApplicationAsync(HostCluster cluster, params string[] settings)
    {
        IServiceProvider services = await cluster.StartHostAsync(
            cluster.NewOutsider(),
            host => host.Configuration.AddCommandLine(
                [.. cluster.Founders.Select(node => $"Persistence:Voters:{node - 1}={cluster.Address(node)}"), .. settings]),
            (akka, configuration) => akka
                .WithRemoting("127.0.0.1", cluster.NewPort())
                .AddHocon("akka.remote.retry-gate-closed-for = 200ms", HoconAddMode.Prepend)
                .WithRaftPersistence(configuration.GetSection("Persistence")));
        return services.GetRequiredService<ActorSystem>();
    }

    private static async Task<EventEnvelope[]> ReadAsync(ActorSystem system, Offset after) =>
    [
        .. await system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
            .CurrentAllEvents(after).RunWith(Sink.Seq<EventEnvelope>(), system.Materializer()).WaitAsync(Poll.Limit),
    ];
}
