using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Jobs;

/// <summary>A catalog with timers and idempotency keys that release 0.3.0 has written.</summary>
public sealed class ReleasedJobsSpec : IDisposable
{
    private static readonly JsonSerializerOptions Web = new(JsonSerializerDefaults.Web) { Converters = { new JsonStringEnumConverter() } };

    private readonly ReleasedFolders _released = new("bfc5b92-jobs.tar.gz");
    private readonly string _dayAfterWriting =
        ShiftedScheduler.StartingAt(new DateTimeOffset(2026, 12, 27, 0, 0, 0, TimeSpan.Zero), "RaftActors.Hosting.Tests");

    public void Dispose() => _released.Dispose();

    [Fact]
    public async Task Data_must_open_whole_and_its_keys_be_answered_after_the_commands_have_changed()
    {
        await using HostCluster cluster = new(3, AddQueues)
        {
            Name = "jobs",
            Data = Path.Combine(_released.Path, "data"),
            Timeouts = HostCluster.ProductDefaults,
            Settings = $$"""
                {{_dayAfterWriting}}
                raft-actors.stream-defaults { idempotency-key-retention = 23d, stop-timeout = 200ms }
                """,
        };
        await cluster.StartAllAsync();
        RaftCatalog<IQueueCommand> queues = cluster[1].GetRequiredService<RaftCatalog<IQueueCommand>>();
        JsonNode expected = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(_released.Path, "expected.json")))!;

        // The timer of job 4 is overdue.
        JsonNode stats = expected["/q/acme"]!, job = expected["/q/acme/jobs"]![2]!;
        (stats["ready"], stats["waiting"], job["state"], job["due"]) = (2, 1, "Ready", null);
        IReadOnlyList<CatalogStream<IQueueCommand>> all = await queues.ListAsync();
        CatalogStream<IQueueCommand> acme = all.Single(queue => queue.Name == "acme");
        await Poll.UntilAsync(() => acme.QueryAsync(new GetStats()), found => found.Ready == 2);

        // Every member has the first key from a snapshot. The last is in the log of two of them.
        Assert.Equal(2, await acme.ProposeOnceAsync("k2", new Submit("dead", MaxAttempts: 1)));
        Assert.Equal(6, await acme.ProposeOnceAsync("k6", new Submit("ready")));
        ProposalFailedException reused =
            await Assert.ThrowsAsync<ProposalFailedException>(() => acme.ProposeOnceAsync("k6", new Submit("ready", Note: "other")));
        Assert.Equal(RefusalCode.IdempotencyKeyReused, Assert.IsType<ProposalRefused>(reused.Answer).Code);

        Assert.Equal(expected["/q"].Deserialize<string[]>(), all.Select(queue => queue.Name));
        foreach (CatalogStream<IQueueCommand> queue in all)
        {
            Assert.Equal(expected[$"/q/{queue.Name}"].Deserialize<Stats>(Web), await queue.QueryAsync(new GetStats()));
            Assert.Equal(expected[$"/q/{queue.Name}/jobs"].Deserialize<Job[]>(Web), await queue.QueryAsync(new GetJobs(null)));
        }
    }

    [Fact]
    public async Task Backup_must_restore_to_four_nodes_with_three_replicas_of_each_queue()
    {
        await using HostCluster cluster = new(4, AddQueues) { Timeouts = HostCluster.QuickElections, Settings = _dayAfterWriting };
        string[] file = [Path.Combine(_released.Path, "jobs.backup")];

        var written = await Task.WhenAll(Enumerable.Range(1, 4).Select(node => CatalogBackupSpec.RestoreAsync(cluster, node, 4, file)));
        await Task.WhenAll(Enumerable.Range(2, 3).Select(node => Task.Run(() => cluster.StartAsync(node))));

        Assert.All(written, streams => Assert.Equal(4, streams.Count));
        IReadOnlyList<CatalogStream<IQueueCommand>> all = await cluster[2].GetRequiredService<RaftCatalog<IQueueCommand>>().ListAsync();
        Assert.Equal(["acme", "empty", "globex", "late"], all.Select(queue => queue.Name));
        Stats[] stats = await Task.WhenAll(all.Select(queue => queue.QueryAsync(new GetStats())));
        Assert.Equal(6, stats[0].Enqueued);
    }

    private static void AddQueues(IHostApplicationBuilder host) => host.Services.AddRaftCatalog<JobQueue, IQueueCommand>("queues");
}
