using System.Collections.Concurrent;
using Akka.Configuration;
using RaftActors.Internal.Members;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Transport;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>
/// Counts how often braft's cache of out-of-order appends would be used, over TCP, under load and while connections break. That cache
/// holds an append that does not connect to the follower's log, until one that the leader had sent earlier arrives and closes the gap.
/// </summary>
public sealed class AppendOrderSpec(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Streams = 4;
    private const int WritersPerStream = 16;

    private readonly InProcessCluster _cluster = new(3);
    private readonly List<ForwardedPort> _ports = [];
    private readonly ConcurrentBag<AppendCounter> _counters = [];

    [Fact]
    public Task Appends_must_arrive_in_order_although_connections_break() => CountAsync(cuts: 10);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Appends_must_arrive_in_order_although_connections_break_often() => CountAsync(cuts: 200);

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 0)]
    public void Only_an_append_that_was_sent_earlier_must_count_as_a_hit(ulong tokenOfMissing, long hits)
    {
        Term term = new(1);
        AppendCounter counter = new();

        counter.Count(new(term, Token: 2, Previous: new(term, new(6)), Commit: default, []), endOfLog: new(5));
        counter.Count(new(term, tokenOfMissing, Previous: new(term, new(5)), Commit: default, []), endOfLog: new(5));

        Assert.Equal((1, hits), (counter.AfterGap, counter.CacheHits));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _ports.ForEach(port => port.Dispose());
    }

    private async Task StartAsync()
    {
        foreach (int node in _cluster.Founders)
        {
            int inner = _cluster.NewPort();
            _ports.Add(new ForwardedPort(inner, _cluster.Port(node)));
            Config config = ConfigurationFactory.ParseString($$"""
                akka.remote.dot-netty.tcp { port = {{inner}}, public-port = {{_cluster.Port(node)}} }
                raft-actors {
                  journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
                  journal.wal.directory = {{TestHocon.Quote(Path.Combine(_cluster.DataOf(node), "log"))}}
                  snapshot-store.file.directory = {{TestHocon.Quote(Path.Combine(_cluster.DataOf(node), "snapshots"))}}
                }
                """).WithFallback(RaftTransport.Config).WithFallback(RaftJournal.DefaultConfig());
            RaftStreams.Get(_cluster.StartSystem(node, config, MemberSystem.Setup)).Environment.WatcherOf = _ => NewCounter();
            for (uint stream = 1; stream <= Streams; stream++)
            {
                await _cluster.StartStreamAsync(node, new StreamId(stream), () => new ChainedHashStateMachine());
            }
        }

        await _cluster.ElectAsync();
    }

    /// <summary>Mostly small commands. One in 200 is sent in fragments, which take another way through the leader's actors.</summary>
    private static async Task WriteAsync(RaftStream stream, CancellationToken stop)
    {
        byte[] small = new byte[128];
        byte[] large = new byte[200_000];
        for (int count = 1; !stop.IsCancellationRequested; count++)
        {
            if (await stream.ProposeAsync(count % 200 == 0 ? large : small, cancellationToken: CancellationToken.None)
                is not ProposalCommitted)
            {
                await Task.Delay(10, CancellationToken.None);
            }
        }
    }

    private AppendCounter NewCounter()
    {
        AppendCounter counter = new();
        _counters.Add(counter);
        return counter;
    }

    private async Task CountAsync(int cuts)
    {
        await StartAsync();
        using CancellationTokenSource stop = new();
        RaftStreams node = RaftStreams.Get(_cluster.System(1));
        Task writers = Task.WhenAll(
            from stream in node.Streams
            from writer in Enumerable.Range(0, WritersPerStream)
            select Task.Run(() => WriteAsync(node.GetStream(stream), stop.Token)));

        // Every other cut leaves the connections half open.
        for (int cut = 0; cut < cuts; cut++)
        {
            long before = _counters.Sum(counter => counter.Appends);
            await Poll.UntilAsync(() => _counters.Sum(counter => counter.Appends) > before + 500);
            await Task.WhenAll(_cluster.Founders.Select(CaughtUpAsync));
            _ports.ForEach(port => port.Cut(tellTarget: cut % 2 == 0));
        }

        await stop.CancelAsync();
        await writers;

        long appends = _counters.Sum(counter => counter.Appends);
        long cacheHits = _counters.Sum(counter => counter.CacheHits);
        output.WriteLine($"{cuts} cuts, {appends} appends, {_counters.Sum(counter => counter.AfterGap)} after a gap, {cacheHits} hits");
        Assert.InRange(cacheHits, 0, appends / 1000);
    }

    private Task CaughtUpAsync(int node) => Poll.UntilAsync(async () =>
        await RaftStreams.Get(_cluster.System(node)).GetStream(new StreamId(1)).ReadBarrierAsync() is ReadCompleted);

    /// <summary>Watches the appends with entries that one member receives.</summary>
    private sealed class AppendCounter : ICoreWatcher
    {
        private readonly List<AppendEntries> _cache = [];
        private long _appends;
        private long _afterGap;
        private long _cacheHits;

        public long Appends => Volatile.Read(ref _appends);

        /// <summary>The appends that began beyond the end of the member's log.</summary>
        public long AfterGap => Volatile.Read(ref _afterGap);

        /// <summary>Those of them that had overtaken another append. For the others, the missing append was lost.</summary>
        public long CacheHits => Volatile.Read(ref _cacheHits);

        public void OnInput(RaftCore core, RaftInput input)
        {
            if (input is RaftInput.Received { Message: AppendEntries { Batches.Count: > 0 } append })
            {
                Count(append, core.LastEntry.Index);
            }
        }

        public void Count(AppendEntries append, LogIndex endOfLog)
        {
            _appends++;
            _cacheHits += _cache.RemoveAll(held => held.Term == append.Term && held.Token > append.Token);
            _cache.RemoveAll(held => held.Previous.Index <= endOfLog);
            if (append.Previous.Index > endOfLog)
            {
                _afterGap++;
                _cache.Add(append);
            }
        }

        public void OnStarted(RaftCore core)
        {
        }

        public void OnEffect(RaftCore core, Effect effect)
        {
        }

        public void OnSession(in LogEntry entry, SessionVerdict verdict)
        {
        }

        public void OnStepped(RaftCore core)
        {
        }
    }
}
