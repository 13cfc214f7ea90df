using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Coordination.Tests;

/// <summary>Leases and locks as an application configures and calls them, over sockets and on disk.</summary>
[Trait("Tier", "Quick")]
public sealed class HostedLeaseSpec : IAsyncLifetime
{
    private const string LongOperations = "Lease:OperationTimeout=00:01:00";

    // The lease of a shard is recognized by its name, which starts with that of the actor system.
    private readonly HostCluster _cluster = new(1) { Name = "shop" };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Leases_and_locks_must_exclude_other_nodes_until_they_are_released()
    {
        HostedNode voter = await HostedNode.StartVoterAsync(_cluster);
        HostedNode client = await HostedNode.StartClientAsync(_cluster);

        // Akka's contract, with the same owner name on both nodes.
        (RaftLease here, RaftLease there) = (voter.Lease("lease"), client.Lease("lease"));
        Assert.True(await here.Release());
        bool[] concurrent = await Task.WhenAll(here.Acquire(), here.Acquire());
        Assert.Equal([true, true], concurrent);
        long first = here.FencingToken!.Value;
        Assert.True(await here.Acquire());
        Assert.Equal(first, here.FencingToken);
        Assert.False(await there.Acquire());
        Assert.False(there.CheckLease());
        Task<bool> pending = there.Acquire();
        Assert.True(await there.Release());
        Assert.False(await pending);
        Assert.True(here.CheckLease());
        Assert.True(await here.Release());
        Assert.False(here.CheckLease());
        Assert.True(await there.Acquire());
        Assert.True(there.FencingToken > first);
        Assert.True(await there.Release());

        // A shard blocks on its release, which must therefore not wait for the voters.
        RaftLease shard = client.Lease("shop-shard-orders-1");
        Assert.True(await shard.Acquire());
        Assert.True(shard.Release().IsCompletedSuccessfully);
        await Poll.UntilAsync(() => voter.Lease("shop-shard-orders-1").Acquire(_ => voter.Lease("shop-shard-orders-1").Release()));

        RaftLock held = (await voter.Locks.TryAcquireAsync("invoices"))!;
        Assert.Null(await voter.Locks.TryAcquireAsync("invoices"));
        Assert.Null(await client.Locks.TryAcquireAsync("invoices"));
        using CancellationTokenSource impatient = new();
        Task<RaftLock> abandoned = client.Locks.AcquireAsync("invoices", impatient.Token);
        Ledger ledger = new();
        Task billed = BillAsync(client.Locks, ledger, CancellationToken.None);
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
        await ledger.WriteAsync(held.FencingToken, held.Lost);
        await held.DisposeAsync();
        await billed.WaitAsync(Poll.Limit);
        Assert.False(held.IsHeld);
        Assert.False(held.Lost.IsCancellationRequested);
        await Assert.ThrowsAsync<InvalidOperationException>(() => ledger.WriteAsync(held.FencingToken, held.Lost));
        await using RaftLock? again = await voter.Locks.TryAcquireAsync("invoices");
        Assert.NotNull(again);

        string tooLong = new('ä', 513);
        Assert.Contains("1024 bytes", (await Assert.ThrowsAsync<ArgumentException>(() => voter.Locks.AcquireAsync(tooLong))).Message);
        Assert.Contains("1024 bytes", (await Assert.ThrowsAsync<LeaseException>(() => voter.Lease(tooLong).Acquire())).Message);
        Assert.Contains("surrogate", (await Assert.ThrowsAsync<ArgumentException>(() => voter.Locks.AcquireAsync("\ud800"))).Message);
        Assert.Throws<LeaseException>(() => voter.Locks.GetFencingToken(voter.System.DeadLetters));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Ten_thousand_leases_must_outlive_a_restart_of_the_voter_and_be_released_at_shutdown()
    {
        HostedNode voter = await HostedNode.StartVoterAsync(_cluster);
        HostedNode client = await HostedNode.StartClientAsync(_cluster, "Lease:Timeout=00:10:00", LongOperations);
        RaftLease[] leases = [.. Enumerable.Range(0, 10_000).Select(i => client.Lease($"shop-shard-orders-{i}"))];
        Assert.All(await Task.WhenAll(leases.Select(lease => lease.Acquire(_ => lease.Release()))), Assert.True);
        long token = leases[^1].FencingToken!.Value;
        Assert.InRange(token, 1, 1000);

        await voter.System.GetRaftStream("raft-locks").TakeSnapshotAsync();
        await voter.StopAsync();
        HostedNode restarted = await HostedNode.StartVoterAsync(_cluster);
        Assert.False(await restarted.Lease("shop-shard-orders-9999").Acquire());
        Assert.All(leases, lease => Assert.True(lease.CheckLease()));

        await using RaftLock reconnected = await client.Locks.AcquireAsync("reconnected").WaitAsync(Poll.Limit);
        await client.StopAsync();
        Assert.True(reconnected.Lost.IsCancellationRequested);
        Assert.True(await restarted.Lease("shop-shard-orders-0").Acquire());
        Assert.True(restarted.Lease("shop-shard-orders-0").FencingToken > token);
        Assert.Null(await restarted.Locks.TryAcquireAsync("reconnected"));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Acquire_must_wait_for_voters_that_start_later_and_the_loss_must_be_reported_when_they_are_gone()
    {
        HostedNode client = await HostedNode.StartClientAsync(_cluster, "Lease:Timeout=00:00:05", LongOperations);
        RaftLease lease = client.Lease("lease");
        TaskCompletionSource<(bool IsHeld, bool NeedsPool)> lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<bool> acquired = lease.Acquire(_ => lost.SetResult((lease.CheckLease(), Thread.CurrentThread.IsThreadPoolThread)));
        HostedNode voter = await HostedNode.StartVoterAsync(_cluster);
        Assert.True(await acquired);
        Assert.True(await client.Lease("throws").Acquire(_ => throw new InvalidOperationException()));
        RaftLock held = await client.Locks.AcquireAsync("lock").WaitAsync(Poll.Limit);

        await voter.StopAsync();

        Assert.Equal((false, false), await lost.Task.WaitAsync(Poll.Limit));
        await Poll.UntilAsync(() => held.Lost.IsCancellationRequested);
        Assert.False(held.IsHeld);
        Assert.True(lease.Release().IsCompletedSuccessfully);
        Task<bool> interrupted = lease.Acquire();
        await client.StopAsync();
        Assert.Contains("shutting down", (await Assert.ThrowsAsync<LeaseException>(() => interrupted)).Message);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Acquire_must_fail_and_not_be_cancelled_when_no_voter_answers()
    {
        HostedNode client = await HostedNode.StartClientAsync(_cluster, "Lease:OperationTimeout=00:00:01");
        Task<bool> acquired = client.Lease("lease").Acquire();

        await Assert.ThrowsAsync<LeaseTimeoutException>(() => acquired);
        Assert.True(acquired.IsFaulted);
    }

    [Theory]
    [InlineData("Lease:Timeout=20", "between 1 second and 1 day")]
    [InlineData("Lease:OperationTimeout=00:00:00", "between 1 second and 1 day")]
    [InlineData("Lease:Voter:0=127.0.0.1:1", "Voter")]
    [InlineData("Lease:Voters=127.0.0.1:1", "must be a list")]
    [InlineData("Lease:Voters:0=no-port", "host:port")]
    [InlineData("Lease:Tls=true", "must be a section")]
    [InlineData("Lease:Timeout=00:00:20", "either WithRaft")]
    public async Task A_wrong_setting_must_stop_the_start(string setting, string expected)
    {
        await using HostCluster noVoters = new(0);
        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => HostedNode.StartClientAsync(noVoters, setting));
        Assert.Contains(expected, error.Message);
    }

    [Fact]
    public async Task Wait_for_a_lock_must_not_hold_up_a_stopping_host()
    {
        HostedNode node = await HostedNode.StartVoterAsync(
            _cluster, "Lease:OperationTimeout=00:00:01", "shutdownTimeoutSeconds=600");
        await using RaftLock held = await node.Locks.AcquireAsync("invoices");
        Task before = node.Locks.AcquireAsync("invoices");

        node.Lifetime.StopApplication();

        foreach (Task waiting in (Task[])[before, node.Locks.AcquireAsync("invoices")])
        {
            LeaseException e = await Assert.ThrowsAsync<LeaseException>(() => waiting.WaitAsync(TimeSpan.FromSeconds(20)));
            Assert.Contains("host is stopping", e.Message, StringComparison.Ordinal);
        }

        Assert.True(held.IsHeld);
    }

    [Fact]
    public async Task Singletons_and_shards_must_be_left_alone_on_request()
    {
        HostedNode node = await HostedNode.StartAsync(_cluster, _cluster.NewOutsider(), (akka, _) => akka
            .WithRemoting("127.0.0.1", _cluster.NewPort())
            .AddHocon("other { lease-class = \"RaftActors.Coordination.RaftLease, RaftActors.Coordination\" }", HoconAddMode.Append)
            .WithRaftLease(lease => (lease.Voters, lease.GuardSingletonsAndShards) = ([_cluster.Address(1)], false)));

        Assert.False(node.System.Settings.Config.HasPath("akka.cluster.singleton.use-lease"));
        Assert.False(node.System.Settings.Config.HasPath("akka.cluster.sharding.use-lease"));
        Exception error = Assert.ThrowsAny<Exception>(() => LeaseProvider.Get(node.System).GetLease("lease", "other", "owner"));
        Assert.Contains("renewed together", error.GetBaseException().Message);
    }

    private static async Task BillAsync(RaftLocks locks, Ledger ledger, CancellationToken cancellationToken)
    {
        await using RaftLock held = await locks.AcquireAsync("invoices", cancellationToken);
        await ledger.WriteAsync(held.FencingToken, held.Lost);
    }

    private sealed class Ledger
    {
        private long _highest;

        public Task WriteAsync(long token, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _highest = token >= _highest ? token : throw new InvalidOperationException("A former holder.");
            return Task.CompletedTask;
        }
    }
}
