using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary>Three processes of <c>raftactors node</c>, and clients in this process whose requests must all succeed.</summary>
[Trait("Tier", "Extended")]
public sealed class ClusterUnderLoadSpec(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Clients = 8;
    private const string Wal = """
        akka.persistence { journal.plugin = raft-actors.journal.wal, snapshot-store.plugin = raft-actors.snapshot-store.file }
        """;

    private static readonly int[] All = [1, 2, 3];

    private readonly ProcessGroup _nodes = new(output);
    private readonly InProcessCluster _client = new(1) { Name = "client" };

    private long _acknowledged;

    public Task InitializeAsync() => Task.FromResult(_client.StartSystem(1, RaftTransport.Config.WithFallback(RaftSettings.Serializers())));

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        _nodes.Dispose();
    }

    [Theory]
    [InlineData(Wal)]
    [InlineData("""akka.persistence.journal.sql.connection-string = "Data Source=journal.db" """)]
    public async Task Every_node_must_replay_all_acknowledged_writes_after_a_stop_and_after_a_kill(string journal)
    {
        Array.ForEach(All, node => Start(node, journal));
        await CaughtUpAsync(All);
        await LoadAsync(until: () => _acknowledged >= 500);

        (await _nodes[3].TerminateAsync()).MustBe(ExitCode.Ok);
        await _nodes.KillAsync(1, 2);
        Array.ForEach(All, node => Start(node, journal));

        await CaughtUpAsync(All);
    }

    [Fact]
    public async Task Snapshot_larger_than_the_heap_must_be_taken_sent_and_loaded_while_clients_write()
    {
        const long Heap = LargeState.Bytes / 2;
        Array.ForEach(All, node => Start(node, Wal, Heap));
        await CaughtUpAsync(All);
        (await _nodes[3].TerminateAsync()).MustBe(ExitCode.Ok);
        await CaughtUpAsync(1, 2);
        await LoadAsync(until: () => _acknowledged >= 500);

        // Either of the two may be the leader.
        await WhileWritingAsync(Task.WhenAll(((int[])[1, 2]).Select(async node =>
            (await Tool.RunAsync("snapshot", "--node", _nodes.AddressOf(node), "--stream", "1")).MustBe(ExitCode.Ok))));

        // The first start receives the snapshot, and the second loads it from the node's own disk.
        for (int start = 0; start < 2; start++)
        {
            await WhileWritingAsync(Start(3, Wal, Heap).PrintsAsync(LargeState.Loaded));
            await CaughtUpAsync(3);
            (await _nodes[3].TerminateAsync()).MustBe(ExitCode.Ok);
        }
    }

    private TestProcess Start(int node, string journal, long? heapLimit = null)
    {
        string config = Path.Combine(_nodes.FolderOf(node), "node.conf");
        File.WriteAllText(config, $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "common.conf"))}}
            akka.remote.dot-netty.tcp.port = {{_nodes.PortOf(node)}}
            {{journal}}
            raft-actors {
              node-id = {{node}}
              nodes { {{string.Join(", ", All.Select(n => $"{n} = \"{_nodes.AddressOf(n)}\""))}} }
              streams = [ { id = 1, state-machine = "{{typeof(LargeState).FullName}}, {{typeof(LargeState).Assembly.GetName().Name}}" } ]
              journal.wal.directory = wal
              snapshot-store.file.directory = snapshots
              stream-defaults { election-timeout-min = 4s, election-timeout-max = 5s, client-timeout = 60s }
              stream-defaults.snapshot-reserved-entries = 100
            }
            """);
        TestProgram program = TestProgram.DotnetWithTestTypes(Tool.Assembly, "node", "--config", config);
        return _nodes.Start(node, program.With("DOTNET_GCHeapHardLimit", heapLimit?.ToString("x")));
    }

    private ActorSelection StreamAt(int node) =>
        _client.System(1).ActorSelection($"akka.tcp://raftactors@{_nodes.AddressOf(node)}/user/raft/stream-1");

    /// <summary>Waits until each of these nodes serves linearizable reads, and has applied exactly the acknowledged writes.</summary>
    private Task CaughtUpAsync(params int[] nodes) => Task.WhenAll(nodes.Select(async node =>
    {
        await _nodes[node].PrintsAsync("is up");
        foreach (ReadConsistency consistency in (ReadConsistency[])[ReadConsistency.Linearizable, ReadConsistency.Stale])
        {
            await _nodes[node].UntilAsync(
                async () => await TryCountAsync(node, consistency) == _acknowledged, $"node {node} counts {_acknowledged} writes");
        }
    }));

    private async Task<long?> TryCountAsync(int node, ReadConsistency consistency)
    {
        try
        {
            ReadAnswer answer = await StreamAt(node).Ask<ReadAnswer>(new Query(default, consistency), TimeSpan.FromSeconds(1));
            return answer is ReadCompleted read ? BitConverter.ToInt64(read.Result.Span) : null;
        }
        catch (AskTimeoutException)
        {
            // There is no leader yet, or Akka.Remote has dropped the query while it reconnected.
            return null;
        }
    }

    // Without pauses, the clients would take the processors from the work that they accompany.
    private Task WhileWritingAsync(Task work) => Task.WhenAll(work, LoadAsync(until: () => work.IsCompleted, pauseMilliseconds: 50));

    private Task LoadAsync(Func<bool> until, int pauseMilliseconds = 0) => Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
    {
        do
        {
            Assert.IsType<ProposalCommitted>(await StreamAt(1).Ask<ProposalAnswer>(new Propose(new byte[128]), Poll.Limit));
            long acknowledged = Interlocked.Increment(ref _acknowledged);
            ReadCompleted read = Assert.IsType<ReadCompleted>(await StreamAt(2).Ask<ReadAnswer>(new Query(default), Poll.Limit));
            Assert.InRange(BitConverter.ToInt64(read.Result.Span), acknowledged, long.MaxValue);
            await Task.Delay(pauseMilliseconds);
        }
        while (!until());
    }));

    /// <summary>Counts its entries. The bulk of its snapshot is generated while it is written, and checked while it is read.</summary>
    public sealed class LargeState : IStateMachine
    {
        public const long Bytes = 120 << 20;
        public const string Loaded = "The snapshot is loaded.";

        private const int PieceBytes = 256 << 10;

        private long _count;

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries) => _count += entries.Count;

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => BitConverter.GetBytes(_count);

        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            await destination.WriteAsync(BitConverter.GetBytes(_count), cancellationToken);
            foreach (byte[] piece in Pieces())
            {
                await destination.WriteAsync(piece, cancellationToken);
            }
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] read = new byte[PieceBytes];
            await source.ReadExactlyAsync(read.AsMemory(0, sizeof(long)), cancellationToken);
            _count = BitConverter.ToInt64(read);
            foreach (byte[] piece in Pieces())
            {
                await source.ReadExactlyAsync(read, cancellationToken);
                if (!piece.AsSpan().SequenceEqual(read))
                {
                    throw new InvalidDataException("The snapshot does not hold what was saved.");
                }
            }

            Console.WriteLine(Loaded);
        }

        private static IEnumerable<byte[]> Pieces()
        {
            byte[] piece = new byte[PieceBytes];
            new Random(1).NextBytes(piece);
            for (long offset = 0; offset < Bytes; offset += PieceBytes)
            {
                BitConverter.TryWriteBytes(piece, offset);
                yield return piece;
            }
        }
    }
}
