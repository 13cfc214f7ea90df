using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Network;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary><c>raftactors backup</c> and <c>restore</c> with a hosted application, whose types the tool cannot load.</summary>
public sealed class BackupToolSpec
{
    private const string Visits = "visits";

    [Fact]
    public async Task An_operator_must_back_up_all_streams_over_TLS_and_restore_them_to_a_cluster_of_another_size()
    {
        await using Site old = new(3);
        ActorSystem[] nodes = await old.NodesAsync(
            node =>
            {
                node.Tls = old.Tls($"node{node.NodeId}");
                node.Tls.Members = node.Nodes.Keys.ToDictionary(id => id, id => $"node{id}");
                (node.Tls.Operators, node.Tls.Clients) = (["ops"], ["web"]);
            },
            akka => akka.WithRaftStream<Tally>(Visits));
        int follower = (await Site.LeaderAsync(nodes) + 1) % 3;
        await Poll.UntilAsync(async () => (await nodes[0].GetRaftStream(Visits).GetStatusAsync()).IsReady);
        await AddAsync(nodes[0], Site.Stream, 5);
        await AddAsync(nodes[0], Visits, 7);

        // The tool cannot reach the only node that runs this stream.
        uint other = (uint)((follower + 1) % 3) + 1;
        await RaftStreams.Get(nodes[other - 1]).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(9),
            Name = "elsewhere",
            NodeId = new NodeId(other),
            Members = [new Member(new NodeId(other), MemberKind.Voter, old.AddressOf((int)other))],
            StateMachine = () => new ChainedHashStateMachine(),
        });
        using ForwardedPort port = new(old.Ports[follower]);
        string file = old.Folder.File("shop.backup");
        string[] backup = ["backup", "--node", port.Address, "--all-streams", "--out", file, "--config"];

        await ExpectAsync(1, "lacks the role operator", [.. backup, Settings(old, new { Tls = old.Tls("web") })]);
        Assert.Empty(Directory.GetFiles(old.Folder.Path, "shop.backup*"));
        await ExpectAsync(0, "\"stream\":\"elsewhere\"", [.. backup, Settings(old, new { Tls = old.Tls("ops") })]);
        await ExpectAsync(0, "\"stream\":\"visits\",\"last_index\":\\d+,\"snapshot_index\":0,", "backup", "--verify", file);

        await using Site fresh = new(2);
        string settings = Settings(fresh, new { Nodes = Enumerable.Range(1, 2).ToDictionary(id => id, fresh.AddressOf) });
        string truncated = old.Folder.File("truncated.backup");
        await File.WriteAllBytesAsync(truncated, (await File.ReadAllBytesAsync(file))[..^20]);
        await ExpectAsync(5, "is truncated", "restore", "--from", truncated, "--config", settings, "--node-id", "1");
        Assert.Equal([settings], Directory.GetFileSystemEntries(fresh.Folder.Path));
        await ExpectAsync(3, "--node-id", "restore", "--from", file, "--config", settings);
        string[] restore = ["restore", "--as", "production", "--from", file, "--config", settings, "--node-id"];
        await ExpectAsync(0, "^(?s)(?!.*elsewhere).*Node 1 is restored", [.. restore, "1", "--members", "elsewhere=2"]);
        await ExpectAsync(5, "is not empty", [.. restore, "1"]);

        // The second node restores itself in code, as docs/reference/backup.md shows.
        ActorSystem first = await fresh.NodeAsync(
            1, node => node.DataPath = fresh.Folder.File("data/1"), akka => akka.WithRaftStream<Tally>(Visits));
        IServiceProvider second = await fresh.StartAsync(akka =>
        {
            fresh.WithRaft(akka, 2, node => node.RestoreAs = "production");
            akka.WithActors((system, _) => RaftBackup.RestoreAsync(system, [file]))
                .WithRaftStream<Counter>("stock");
            akka.WithRaftStream<Tally>(Visits);
        });
        await Site.LeaderAsync(first, second.GetRequiredService<ActorSystem>());
        await Poll.UntilAsync(async () => (await first.GetRaftStream(Visits).GetStatusAsync()).IsReady);
        Assert.Equal(6, await AddAsync(first, Site.Stream, 1));
        Assert.Equal(8, await AddAsync(second.GetRequiredService<ActorSystem>(), Visits, 1));

        Assert.Equal(await BackUpAsync(first, file), await RaftBackup.VerifyAsync(file));
    }

    private static async Task<IReadOnlyList<StreamBackup>> BackUpAsync(ActorSystem system, string file)
    {
        IReadOnlyList<StreamBackup> streams = await RaftBackup.WriteAsync(system, file);
        return streams;
    }

    // In a session, because a pause can cause an election.
    private static async Task<long> AddAsync(ActorSystem node, string stream, long amount)
    {
        await using RaftSession<Add, long> session = await node.GetRaftStream<Add, long>(stream).OpenSessionAsync();
        return await session.ProposeAsync(new Add(amount), Site.Long);
    }

    private static string Settings(Site site, object raft)
    {
        string path = site.Folder.File("appsettings.json");
        File.WriteAllText(path, JsonSerializer.Serialize(new { Raft = raft }));
        return path;
    }

    private static async Task ExpectAsync(int code, string pattern, params string[] arguments) =>
        Assert.Matches(pattern, (await Tool.RunAsync(arguments)).MustBe(code).Text);

    /// <summary>Like the README's counter, it has no snapshots.</summary>
    public sealed class Tally : IStateMachine<Add, long>
    {
        private long _total;

        public long Apply(Add command) => _total += command.Amount;
    }
}
