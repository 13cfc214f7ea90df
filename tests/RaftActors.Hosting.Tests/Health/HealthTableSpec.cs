using System.Data.Common;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Journal;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The tables of docs/reference/health.md, as a supervisor sees them.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class HealthTableSpec
{
    private const string Serves = "live 200 Healthy, ready 200 Healthy";
    private const string NeedsOperator = "live 200 Healthy, ready 200 Degraded";
    private const string DoesNotServe = "live 200 Healthy, ready 503 Unhealthy";
    private const string NeedsRestart = "live 503 Unhealthy, ready 503 Unhealthy";

    private static readonly Dictionary<string, Exception> Errors = new(StringComparer.Ordinal)
    {
        ["ENOSPC"] = Refused(28),
        ["EDQUOT"] = Refused(122),
        ["EMFILE"] = Refused(24),
        ["ENFILE"] = Refused(23),
        ["ENOMEM"] = Refused(12),
        ["SQLITE_CANTOPEN"] = new DatabaseError("SQLite Error 14: 'unable to open database file'.", 14),
        ["SQLITE_NOMEM"] = new DatabaseError("SQLite Error 7: 'out of memory'.", 7),
        ["SQLITE_IOERR_WRITE"] = new DatabaseError("SQLite Error 10: 'disk I/O error'.", 778),
        ["SQLITE_IOERR_FSYNC"] = new DatabaseError("SQLite Error 10: 'disk I/O error'.", 1034),
        ["SQLITE_CORRUPT"] = new DatabaseError("SQLite Error 11: 'database disk image is malformed'.", 11),
        ["too_many_connections"] = new DatabaseError("53300: sorry, too many clients already", 0, "53300"),
        ["fsync EIO"] = new JournalFailedException("The journal failed.", new IOException("Sync failed", 5)),
        ["fsync ENOSPC"] = new JournalFailedException("The journal failed.", new IOException("Sync failed", 28)),
        ["timeout"] = new TimeoutException("The disk has not answered."),
        ["damage"] = new JournalDamagedException("1.wal", 0, "the record is not intact."),
    };

    [Theory]
    [InlineData("ENOSPC")]
    [InlineData("EDQUOT")]
    [InlineData("EMFILE")]
    [InlineData("ENFILE")]
    [InlineData("ENOMEM")]
    [InlineData("SQLITE_CANTOPEN")]
    [InlineData("SQLITE_NOMEM")]
    [InlineData("SQLITE_IOERR_WRITE")]
    [InlineData("too_many_connections")]
    public async Task Shortage_must_leave_the_node_live_and_heal_by_itself(string error)
    {
        await using VirtualHosts cluster = Cluster(1, FaultyJournal.Hocon);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        Assert.Equal(100, await node.AddAsync(100));
        Assert.Equal(Serves, await node.ProbesAtAsync(StreamHealth.Healthy));

        node.Faults.JournalRead = node.Faults.JournalWrite = Errors[error];
        await node.FailToAddAsync();

        // The retry has met the shortage too.
        Assert.Equal(DoesNotServe, await node.ProbesAtAsync(StreamHealth.Failed, "could not be read"));
        node.Faults.JournalRead = node.Faults.JournalWrite = null;
        Assert.Equal(101, await node.AddAsync(1));
    }

    [Theory]
    [InlineData("fsync EIO", NeedsRestart)]
    [InlineData("fsync ENOSPC", NeedsRestart)]
    [InlineData("SQLITE_IOERR_FSYNC", NeedsRestart)]
    [InlineData("timeout", NeedsRestart)]
    [InlineData("damage", DoesNotServe)]
    [InlineData("SQLITE_CORRUPT", DoesNotServe)]
    public async Task Failed_journal_must_fail_liveness_unless_it_is_damaged(string error, string expected)
    {
        await using VirtualHosts cluster = Cluster(1, FaultyJournal.Hocon);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        await node.AddAsync(100);
        node.Faults.JournalWrite = Errors[error];
        await node.FailToAddAsync();

        // The supervisor, which decides on liveness, hears of the failure after the status shows it.
        await Poll.UntilAsync(() => node.ProbesAtAsync(StreamHealth.Failed), probes => probes == expected, what: expected);

        node.Faults.JournalWrite = null;
        await RaftStreams.Get(node.System).StartStreamAsync(node.Stream.Definition);
        Assert.Equal(Serves, await node.ProbesAtAsync(StreamHealth.Healthy));
    }

    [Fact]
    public async Task Entry_that_stops_the_state_machine_must_leave_the_node_live()
    {
        await using VirtualHosts cluster = Cluster(1, "raft-actors.stream-defaults.stop-on-exception = on");
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        await node.AddAsync(100);
        node.Faults.Apply = new DivideByZeroException();
        await node.FailToAddAsync();
        Assert.Equal(DoesNotServe, await node.ProbesAtAsync(StreamHealth.Failed, "divide by zero"));
    }

    [Fact]
    public async Task Shortage_in_the_state_machine_must_heal_by_itself()
    {
        await using VirtualHosts cluster = Cluster(1);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        await node.AddAsync(100);
        node.Faults.Apply = new IOException("Too many open files", 24);
        await node.FailToAddAsync();
        Assert.Equal(DoesNotServe, await node.ProbesAtAsync(StreamHealth.Failed, "Too many open files"));
        node.Faults.Apply = null;
        Assert.Equal(101, await node.AddAsync(1));
    }

    [Fact]
    public async Task Stream_that_cannot_start_or_is_stopped_must_leave_the_node_live()
    {
        await using VirtualHosts cluster = Cluster(1);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        RaftStreams streams = RaftStreams.Get(node.System);
        StreamDefinition broken = node.Stream.Definition with { StateMachine = () => throw new InvalidOperationException("no licence") };
        await streams.StopStreamAsync(broken.Id);
        Assert.Equal("200 Healthy", await node.ProbeAsync("live"));
        await Assert.ThrowsAsync<StreamStartException>(() => streams.StartStreamAsync(broken));
        Assert.Equal(DoesNotServe, await node.ProbesAtAsync(StreamHealth.Failed, "no licence"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Actors_that_are_gone_must_fail_liveness(bool ofAllStreams)
    {
        await using VirtualHosts cluster = Cluster(1);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        node.System.Stop(ofAllStreams ? RaftStreams.Get(node.System).Supervisor : node.Stream.Ref);
        await Poll.UntilAsync(async () => await node.ProbeAsync("live") == "503 Unhealthy");
        Assert.Equal("503 Unhealthy", await node.ProbeAsync("ready"));
    }

    [Fact]
    public async Task State_that_cannot_be_saved_must_degrade_readiness()
    {
        await using VirtualHosts cluster = Cluster(1);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        await node.AddAsync(100);
        node.Faults.SavesNull = true;
        Assert.IsType<SnapshotFailed>(await node.Stream.TakeSnapshotAsync());
        Assert.Equal(NeedsOperator, await node.ProbesAtAsync(StreamHealth.SnapshotMismatch));
    }

    [Fact]
    public async Task Disk_that_does_not_answer_must_leave_the_node_live()
    {
        const string Timeouts = "raft-actors.stream-defaults { election-timeout-min = 300ms, election-timeout-max = 400ms }";
        await using VirtualHosts cluster = Cluster(1, FaultyJournal.Hocon + Timeouts);
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        await node.AddAsync(100);
        TaskCompletionSource disk = new();
        node.Faults.Disk = disk.Task;
        Task<long> write = node.AddAsync(1);
        await Poll.UntilAsync(async () => await node.ProbeAsync("ready") == "503 Unhealthy");
        Assert.Equal("200 Healthy", await node.ProbeAsync("live"));
        disk.SetResult();
        await node.ReadyAsync();
        Assert.Equal(101, await write);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Member_without_a_leader_its_journal_or_the_right_state_must_stay_live()
    {
        await using VirtualHosts cluster = Cluster(3, "raft-actors.stream-defaults { state-check-interval = 200ms, heal-empty-disks = off }");
        Assert.Equal(DoesNotServe, await (await SupervisedNode.StartAsync(cluster, 1)).ProbesAtAsync(StreamHealth.NoLeader));
        await Task.WhenAll(cluster.StartAsync(2), cluster.StartAsync(3));
        await new SupervisedNode(cluster, 1).AddAsync(100);
        int id = ((int)(await cluster.Stream(1).UntilAsync(s => !s.Leader.IsNone)).Leader.Value % 3) + 1;
        SupervisedNode other = new(cluster, (id % 3) + 1);

        cluster[id].GetRequiredService<Faults>().Drift = 1;
        await other.AddAsync(1);
        Assert.Equal(DoesNotServe, await new SupervisedNode(cluster, id).ProbesAtAsync(StreamHealth.Diverged));

        await cluster.StopAsync(id);
        cluster.LoseDisk(id);
        SupervisedNode empty = await SupervisedNode.StartAsync(cluster, id);
        Assert.Equal(DoesNotServe, await empty.ProbesAtAsync(StreamHealth.Failed, "lost its journal"));

        id = (id % 3) + 1;
        SupervisedNode stays = new(cluster, (id % 3) + 1);
        cluster[id].GetRequiredService<Faults>().Drift = 1;
        await stays.AddAsync(1);
        Assert.Equal(NeedsOperator, await stays.ProbesAtAsync(StreamHealth.Disputed));
    }

    // The settings are prepended, so that a FaultyJournal replaces the journal of the virtual machine.
    private static VirtualHosts Cluster(int size, string settings = "") => new(
        size,
        host => host.Services.AddSingleton<Faults>().AddHealthChecks(),
        akka => akka.AddHocon(settings, HoconAddMode.Prepend).WithRaftStream<FaultyCounter>("counter"))
    {
        Endpoints = app => app.MapRaftHealthChecks(),
        Timeouts = size == 1 ? HostCluster.Steady : HostCluster.ProductDefaults,
    };

    private static JournalFullException Refused(int errno) => new("The journal cannot get a new segment.", new IOException("Open", errno));

    private sealed class DatabaseError(string message, int code, string? state = null) : DbException(message)
    {
        public int SqliteExtendedErrorCode => code;

        public override string? SqlState => state;
    }
}
