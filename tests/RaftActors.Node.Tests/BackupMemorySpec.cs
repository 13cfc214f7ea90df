using Akka.Actor;
using Akka.Configuration;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Transport;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Node and operator share this process and its heap, and talk over a socket.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class BackupMemorySpec
{
    private const int MiB = 1 << 20;
    private const int StateMiB = 128;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Backup_and_restore_must_hold_only_a_small_part_of_the_data_in_memory(bool hasSnapshots)
    {
        await using InProcessCluster cluster = new(2) { Name = "raftactors" };
        string file = cluster.Folder.File("large.backup");
        ActorSystem node = StartAlone(cluster, 1);
        ActorSystem tool = StartAlone(cluster, 2);
        RaftStream old = await StartAsync(node, hasSnapshots);
        for (int i = 0; i < StateMiB; i++)
        {
            Assert.IsType<ProposalCommitted>(await old.ProposeAsync(new byte[hasSnapshots ? 1 : MiB]));
        }

        HeapWatch heap = new();
        await new RaftAdmin(tool).BackupAsync(cluster.Address(1), node.Name, file, progress: heap);
        await RaftBackup.RestoreAsync(tool, [file], new() { Purpose = RestorePurpose.Production }, heap);

        Assert.InRange(new FileInfo(file).Length, StateMiB * MiB, (StateMiB + 1) * MiB);
        Assert.InRange(heap.Samples, 8, 32);
        Assert.InRange(heap.MaxGrowth, 0, 40 * MiB);
        ReadCompleted count = Assert.IsType<ReadCompleted>(await (await StartAsync(tool, hasSnapshots)).QueryAsync(default));
        Assert.Equal(StateMiB, BitConverter.ToInt32(count.Result.Span));
    }

    // Each system is node 1 of a cluster of its own.
    private static ActorSystem StartAlone(InProcessCluster cluster, int system) => cluster.StartSystem(
        system,
        ConfigurationFactory.ParseString($$"""
            raft-actors {
              node-id = 1
              nodes { 1 = "{{cluster.Address(system)}}" }
              journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
              journal.wal.directory = {{TestHocon.Quote($"{cluster.DataOf(system)}/log")}}
              snapshot-store.file.directory = {{TestHocon.Quote($"{cluster.DataOf(system)}/snapshots")}}
              stream-defaults { election-timeout-min = 20s, election-timeout-max = 30s, client-timeout = 60s }
            }
            """).WithFallback(RaftTransport.Config).WithFallback(RaftJournal.DefaultConfig()),
        MemberSystem.Setup);

    private static Task<RaftStream> StartAsync(ActorSystem system, bool hasSnapshots) => RaftStreams.Get(system).StartStreamAsync(new()
    {
        Id = new StreamId(1),
        NodeId = new NodeId(1),
        Members = [.. RaftStreams.Get(system).Settings.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))],
        StateMachine = () => new Bulky(hasSnapshots),
    });

    /// <summary>Counts its entries, and saves one MiB for each.</summary>
    private sealed class Bulky(bool hasSnapshots) : IStateMachine
    {
        private int _count;

        public bool SupportsSnapshots => hasSnapshots;

        public void Apply(CommittedEntries entries) => _count += entries.Count;

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => BitConverter.GetBytes(_count);

        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            byte[] block = new byte[MiB];
            for (int left = _count; left > 0; left--)
            {
                await destination.WriteAsync(block, cancellationToken);
            }
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] block = new byte[MiB];
            _count = 0;
            while (await source.ReadAtLeastAsync(block, MiB, throwOnEndOfStream: false, cancellationToken) == MiB)
            {
                _count++;
            }
        }
    }

    /// <summary>The collections also make the consumer slow, so a producer without backpressure would run ahead.</summary>
    private sealed class HeapWatch : IProgress<BackupProgress>
    {
        private readonly long _before = GC.GetTotalMemory(forceFullCollection: true);
        private long _step = -1;

        public int Samples { get; private set; }

        public long MaxGrowth { get; private set; }

        public void Report(BackupProgress value)
        {
            if (value.Bytes / (16 * MiB) is var step && step != _step)
            {
                _step = step;
                Samples++;
                MaxGrowth = Math.Max(MaxGrowth, GC.GetTotalMemory(forceFullCollection: true) - _before);
            }
        }
    }
}
