using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Readers;

[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class DurableReaderSpec
{
    private const string NoReserve = "raft-actors.stream-defaults { snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0 }";

    private readonly Broker _broker = new();
    private readonly string _reader = $"outbox-{Guid.NewGuid():N}";

    [Fact]
    public async Task Reader_must_retry_in_order_report_its_lag_and_continue_on_the_next_leader_after_a_compaction()
    {
        await using VirtualHosts cluster = await StartAsync<Outbox>(3);
        RaftStream leader = await Elections.LeaderAsync([.. cluster.Running.Select(node => cluster.Notes(node).Stream)]);
        int first = (int)leader.NodeId.Value, next = (first % 3) + 1;
        await cluster.Notes(next).WriteNotesAsync(2);
        await Poll.UntilAsync(() => _broker.Received.Count == 2 && Lag() == 0);

        _broker.IsAway = true;
        await cluster.Notes(next).WriteNotesAsync(3);
        await Poll.UntilAsync(() => _broker.Refused >= 2 && Lag() >= 3);
        await cluster.WarnedAsync($"reader '{_reader}' failed on the command");
        foreach (int node in cluster.Running)
        {
            await cluster.Notes(node).QueryAsync(new NoteCount());
            Assert.IsType<SnapshotCompleted>(await cluster.Notes(node).Stream.TakeSnapshotAsync());
        }

        Assert.IsType<LeadershipTransferred>(await leader.TransferLeadershipAsync(new NodeId((uint)next)));
        await cluster.StopAsync(first);
        _broker.IsAway = false;

        await Poll.UntilAsync(() => _broker.Received.Any(r => r.Number == 5) && Lag() == 0);
        Assert.Equal([1, 2, 3, 4, 5], _broker.Received.Select(r => r.Number).Distinct());

        // The position after the first command is stored at once.
        Assert.Single(_broker.Received, r => r.Number == 1);
    }

    [Fact]
    public async Task Reader_must_store_its_position_at_most_once_a_second()
    {
        const int Commands = 20;
        await using VirtualHosts cluster = await StartAsync<Outbox>(1);
        await cluster.Notes(1).WriteNotesAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(3));
        (_, LogIndex before) = await cluster.Notes(1).QueryWithIndexAsync(new NoteCount());

        for (int i = 0; i < Commands; i++)
        {
            await cluster.Notes(1).WriteNotesAsync(1);
            await Task.Delay(TimeSpan.FromSeconds(0.1));
        }

        (_, LogIndex after) = await cluster.Notes(1).QueryWithIndexAsync(new NoteCount());
        long positions = after - before - Commands;
        Assert.InRange(positions, 1, 3);
    }

    [Fact]
    public async Task Reader_of_a_catalog_must_read_each_stream_on_its_own()
    {
        await using VirtualHosts cluster = new(1, builder => builder.Services.AddSingleton(_broker)
            .AddRaftCatalog<Notes, Note>("books").AddRaftReader<Outbox>("books", _reader).AddRaftReader<Outbox>("books", _reader));
        await cluster.StartAllAsync();

        await (await cluster.Books(1).CreateAsync("stuck")).ProposeAsync(new Note("hang"));
        await (await cluster.Books(1).CreateAsync("ann")).ProposeAsync(new Note("a"));
        await (await cluster.Books(1).GetAsync("ann")).ProposeAsync(new Note("b"));

        await Poll.UntilAsync(() => _broker.Received.Count >= 2 && Lag() > 0);
        Assert.Equal([("ann", 1), ("ann", 2)], _broker.Received);
        Assert.True(await cluster.Books(1).ForceDeleteAsync("stuck"));
        await Poll.UntilAsync(() => Lag() == 0);
        Exception unknown = await Assert.ThrowsAsync<StreamNotFoundException>(() => cluster.Books(1).GetAsync("stuck"));
        Assert.Equal("Catalog 'books' has no stream 'stuck'.", unknown.Message);
    }

    [Fact]
    public async Task Reader_must_get_the_first_commands_of_a_new_stream_even_if_a_snapshot_precedes_its_start()
    {
        await using VirtualHosts cluster = new(
            1,
            builder => builder.Services.AddSingleton(_broker).AddRaftCatalog<Notes, Note>("books").AddHostedService<Import>()
                .AddRaftReader<Outbox>("notes", _reader).AddRaftReader<Outbox>("books", _reader),
            akka => akka.WithRaftStream<Notes>("notes"))
        { Settings = NoReserve };
        await cluster.StartAllAsync();

        await Poll.UntilAsync(() => _broker.Received.Count == 2);
        Assert.Equal([("ann", 1), ("notes", 1)], _broker.Received.Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Released_reader_must_keep_nothing_from_a_purge(bool isCompacted)
    {
        await using VirtualHosts cluster = await StartAsync<Outbox>(1);
        string[] purge = ["purge", "--node", cluster.Address(1), "--confirm", "purge deleted data"];
        Assert.Equal(0, isCompacted ? (await cluster.RunToolAsync(purge)).Code : 0);
        await cluster.Notes(1).WriteAsync<Note, object?>(new Note("hang"));
        await cluster.Notes(1).WriteAsync<Note, object?>(new Note("a secret"));
        Assert.Equal(1, (await cluster.RunToolAsync(purge)).Code);

        await cluster.Notes(1).ReleaseLogAsync(_reader);

        Assert.Equal(0, (await cluster.RunToolAsync(purge)).Code);
        string backup = cluster.Folder.File("notes.backup");
        Assert.Equal(0, (await cluster.RunToolAsync("backup", "--node", cluster.Address(1), "--stream", "notes", "--out", backup)).Code);
        Assert.DoesNotContain("a secret", File.ReadAllText(backup), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reader_that_has_lost_commands_must_stop_until_somebody_decides()
    {
        await using VirtualHosts cluster = await StartAsync<Outbox>(1, "raft-actors.stream-defaults.snapshot-reserved-for-readers = 1KiB");
        await LoseCommandsAsync(cluster, 1);

        await cluster.WarnedAsync("has lost commands, and does not continue by itself");
        Assert.DoesNotContain(_broker.Received, r => r.Number == 52);
        await cluster.Notes(1).ReleaseLogAsync(_reader);

        await Poll.UntilAsync(() => _broker.Received.Any(r => r.Number == 52));
    }

    [Fact]
    public async Task Reader_that_recovers_must_continue_where_it_says()
    {
        await using VirtualHosts cluster =
            await StartAsync<Skipping>(1, "raft-actors.stream-defaults.snapshot-reserved-for-readers = 1KiB");
        await LoseCommandsAsync(cluster, 1);

        await Poll.UntilAsync(() => _broker.Received.Any(r => r.Number == 52));
        await cluster.WarnedAsync("has lost the commands after index");
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public async Task Reader_must_lose_commands_only_if_no_voter_has_them(int compacting, bool getsAll)
    {
        await using VirtualHosts cluster =
            await StartAsync<Skipping>(3, "raft-actors.stream-defaults.snapshot-reserved-for-readers = 1KiB");
        int[] nodes = await cluster.LeaderOfNotesFirstAsync();
        await LoseCommandsAsync(cluster, nodes.Take(compacting));

        await Poll.UntilAsync(() => _broker.Received.Any(r => r.Number == 52));
        Assert.Equal(getsAll, _broker.Received.Select(r => r.Number).Distinct().SequenceEqual(Enumerable.Range(1, 52)));
    }

    [Fact]
    public void Mistakes_in_the_registration_must_be_refused_at_once()
    {
        IServiceCollection services = new ServiceCollection().AddRaftReader<Outbox>("notes", "outbox");

        Assert.Contains("by Outbox", Assert.Throws<ArgumentException>(() => services.AddRaftReader<Skipping>("notes", "outbox")).Message);
        Assert.Contains("IRaftReader", Assert.Throws<ArgumentException>(() => services.AddRaftReader<Notes>("notes", "b")).Message);
        Assert.Throws<ArgumentException>(() => services.AddRaftReader<Outbox>("notes", string.Empty));
    }

    private async Task<VirtualHosts> StartAsync<THandler>(int nodes, string settings = "")
        where THandler : class
    {
        VirtualHosts cluster = new(
            nodes,
            builder => builder.Services.AddSingleton(_broker).AddRaftReader<THandler>("notes", _reader),
            akka => akka.WithRaftStream<Notes>("notes"))
        { Settings = $"{NoReserve}\n{settings}" };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        return cluster;
    }

    /// <summary>Writes 52 notes while the broker is away. These nodes compact their logs before the last.</summary>
    private async Task LoseCommandsAsync(VirtualHosts cluster, params IEnumerable<int> compacting)
    {
        _broker.IsAway = true;
        await cluster.Notes(1).WriteNotesAsync(1);
        await Poll.UntilAsync(() => _broker.Refused > 0);
        await cluster.Notes(1).WriteNotesAsync(50);
        foreach (int node in compacting)
        {
            await cluster.Notes(node).QueryAsync(new NoteCount());
            Assert.IsType<SnapshotCompleted>(await cluster.Notes(node).Stream.TakeSnapshotAsync());
        }

        await cluster.Notes(1).WriteNotesAsync(1);
        _broker.IsAway = false;
    }

    private long? Lag()
    {
        long? sum = null;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, l) =>
        {
            if (instrument.Name == "raftactors.reader.lag")
            {
                l.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>(
            (_, lag, tags, _) => sum = tags.ToArray().Contains(new("reader", _reader)) ? lag + (sum ?? 0) : sum);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }

    /// <summary>Writes and compacts before the readers start, which are registered after it.</summary>
    private sealed class Import(ActorSystem system, RaftCatalog<Note> books) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StartedAsync(CancellationToken cancellationToken)
        {
            await system.GetRaftStream<Note>("notes").WriteAsync<Note, object?>(new Note("a"));
            await (await books.CreateAsync("ann", cancellationToken)).ProposeAsync(new Note("a"), cancellationToken);
            foreach (RaftStream stream in RaftStreams.Get(system).All.Where(stream => !stream.Definition.IsCatalog))
            {
                LogIndex saved = Assert.IsType<SnapshotCompleted>(await stream.TakeSnapshotAsync(cancellationToken)).Index;
                TruncateAnswer answer = await stream.TruncateLogAsync(saved.Next, cancellationToken);
                Assert.Contains("It has not started yet", Assert.IsType<LogNotTruncated>(answer).Reason);
            }
        }

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Broker
    {
        private int _refused;

        public ConcurrentQueue<(string Stream, int Number)> Received { get; } = new();

        public bool IsAway
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }

        public int Refused => Volatile.Read(ref _refused);

        public Task SendAsync(string stream, Noted noted, CancellationToken cancellation)
        {
            if (IsAway)
            {
                Interlocked.Increment(ref _refused);
                throw new IOException("The broker is away.");
            }

            if (noted.Text == "hang")
            {
                return Task.Delay(Timeout.Infinite, cancellation);
            }

            Received.Enqueue((stream, noted.Number));
            return Task.CompletedTask;
        }
    }

    private sealed class Outbox(Broker broker) : IRaftReader<Note>
    {
        public Task ReadAsync(AppliedCommand<Note> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            broker.SendAsync(leader.Name, applied.Noted(), cancellationToken);
    }

    private sealed class Skipping(Broker broker) : IRaftReader<Note>
    {
        public Task ReadAsync(AppliedCommand<Note> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            broker.SendAsync(leader.Name, applied.Noted(), cancellationToken);

        public Task<LogIndex> RecoverAsync(LogCompactedException gap, LeaderContext leader, CancellationToken cancellationToken) =>
            Task.FromResult(gap.Earliest);
    }
}
