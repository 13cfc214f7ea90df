using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.Persistence;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>A node is deployed with one wrong setting after another. Each start must be refused, name the key, and harm nothing.</summary>
internal sealed class WrongSettings(Cluster cluster, NodeChanges nodes)
{
    private static readonly (string Key, string Value)[] OfStreams =
    [
        ("raft-actors.stream-defaults.election-timeout-min", "1ms"), ("raft-actors.stream-defaults.heartbeat-intervall", "1s"),
        ("raft-actors.stream-defaults.compression", "zip"), ("raft-actors.stream-defaults.max-batch-entries", "0"),
    ];

    private static readonly (string Key, string Value)[] OfLog =
    [
        ("raft-actors.journal.wal.fsync", "sometimes"), ("raft-actors.journal.wal.spare-segments", "-1"),
        ("raft-actors.journal.wal.rewrite-garbage-ratio", "2"), ("raft-actors.journal.wal.max-concurrent-replays", "0"),
        ("raft-actors.journal.wal.max-batch-bytes", "1"), ("raft-actors.journal.wal.idle-mark", "soon"),
        ("raft-actors.journal.wal.spare-segments", "5000"), ("raft-actors.journal.wal.rewrite-garbage-ratio", "0"),
        ("raft-actors.journal.wal.max-concurrent-replays", "5000"), ("raft-actors.journal.wal.replay-filter.mode", "sometimes"),
        ("raft-actors.journal.wal.segment-size", "100g"), ("raft-actors.journal.wal.direct-io", "sometimes"),
    ];

    private static readonly (string Key, string Value)[] OfJournal =
    [
        ("akka.persistence.raft.voter", "[]"), ("akka.persistence.raft.voters", "\"host:1\""), ("akka.persistence.raft.voters", "[{}]"),
        ("akka.persistence.raft.stream", "\" \""), ("akka.persistence.raft.timeout", "1ms"), ("akka.persistence.raft.timeout", "soon"),
        ("akka.persistence.journal.raft.timeout", "5s"), ("akka.persistence.raft.timeout", "[5s]"), ("akka.persistence.raft.stream", "{}"),
        ("akka.actor.serialize-messages", "on"), ("raft-actors.journal.plugin", "akka.persistence.journal.raft"),
        ("akka.persistence.raft", "on"), ("raft-actors.journal.snapshot-plugin", "akka.persistence.snapshot-store.raft"),
    ];

    private static readonly (string Key, string Value)[] OfCluster =
    [
        ("akka.cluster.seed-nodes", "[\"akka.ssl.tcp://shop@seed.invalid:1\"]"),
        ("akka.cluster.seed-nodes", "[\"akka.tcp://other@seed.invalid:1\"]"),
        ("akka.cluster.seed-nodes", "[\"akka.tcp://shop@seed.invalid:0\"]"),
    ];

    public async Task DeployAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        (string Key, string Value)[] possible =
        [
            .. OfStreams, .. cluster.Plan.Setup.HasFlag(Setup.Wal) ? OfLog : [], .. cluster.Plan.HasJournal ? OfJournal : [],
            .. cluster.Plan.IsSharded ? OfCluster : [],
            .. cluster.Plan.HasJournal ? [("akka.persistence.raft.voters", $"[\"{node.Address}\"]")] : Array.Empty<(string, string)>(),
        ];
        await node.StopAsync(kill: false);
        foreach ((string key, string value) in cluster.Random.GetItems(possible, 10))
        {
            string? refusal = await node.TryStartAsync($"{key} = {value}");
            bool namesKey = refusal?.Contains(key.Split('.')[^1], StringComparison.Ordinal) == true;
            ThrowUnless(namesKey, "a wrong setting is not named", () => $"{key} = {value}: {refusal ?? "the node has started"}");
        }

        await node.StartAsync();
        if (cluster.Plan.HasJournal)
        {
            await ExpectClientAsync("raft-persistense", HealthStatus.Unhealthy);
            await ExpectClientAsync(new RaftPersistenceOptions().Stream, HealthStatus.Healthy);

            // A projection has kept its offset from another environment.
            await PersistentActors.ExpectFailureAsync(
                cluster, "another journal", journal => journal.EventsByTag(Account.Main, Offset.Sequence(1L << 61)).Take(1));
        }
    }

    /// <summary>A process that uses the journal without being a voter is ready only if it names the right stream.</summary>
    private async Task ExpectClientAsync(string stream, HealthStatus expected)
    {
        string[] voters = [.. cluster.Nodes.Select(node => node.Address)];
        (Machine machine, IHost host) =
            await cluster.StartDisklessAsync("client", builder => AppHost.CreateClient(builder, cluster.NewAddress(), voters, stream));
        await Cluster.UntilAsync("the readiness of a client is wrong", async () =>
        {
            HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            return report.Status == expected ? null : $"{stream}: {string.Join("; ", report.Entries.Values.Select(e => e.Description))}";
        });
        cluster.Bury(machine, host);
    }
}
