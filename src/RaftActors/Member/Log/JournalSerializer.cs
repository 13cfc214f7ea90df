using System.Buffers.Binary;
using System.ComponentModel;
using Akka.Actor;
using Akka.Serialization;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Network.Compression;
using RaftActors.Remoting;

namespace RaftActors.Persistence;

/// <summary>
/// The encoding of journal events: public, versioned, extend-only. Manifest E1: an <see cref="EntryBatch"/> exactly as it is in the log and
/// on the wire; E2: the same, compressed. Manifest T1: version 1, identity of the stream 3 (0: unknown), term 8, voted for 4, CRC32C 4 over
/// the bytes before it; little-endian. T2, written once a recovery was forced or a committed entry was disputed, has generation 8, its
/// first term 8 and the commit index 8 before the CRC. S1 to S3 belong to snapshots and are described at <c>SnapshotRecords</c>, R1 and R2
/// to recoveries, see <c>RecoveryRecords</c>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JournalSerializer : SerializerWithStringManifest, IMemorySerializer
{
    internal const int Id = 4712;

    private const string EntriesManifest = "E1";
    private const string CompressedEntriesManifest = "E2";
    private const string TermManifest = "T1";
    private const int TermSize = 20;

    // Above the largest entry and batch that settings allow.
    private const int MaxBatchBytes = (1 << 30) + (1 << 24);

    /// <summary>Created by the extension, or by Akka when bound in HOCON.</summary>
    /// <param name="system">The actor system.</param>
    public JournalSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <inheritdoc/>
    public override int Identifier => Id;

    /// <inheritdoc/>
    public override string Manifest(object o) => o switch
    {
        JournaledEntries entries => BatchPacking.IsPacked(entries.Entries.Batch) ? CompressedEntriesManifest : EntriesManifest,
        JournaledTermState { State: var state } => IsShort(state) ? TermManifest : RecoveryRecords.TermWithGeneration,
        JournaledRecovery recovery => RecoveryRecords.ManifestOf(recovery.Event),
        JournaledIncarnation incarnation => IncarnationRecords.ManifestOf(incarnation.Event),
        JournaledCompaction { Compaction.Snapshot.Last.Index: var index } =>
            Epochs.IsAfterGap(index) ? SnapshotRecords.CompactionAfterGap : SnapshotRecords.Compaction,
        StoredSnapshotBlock block => block.Compressed is null ? SnapshotRecords.Block : SnapshotRecords.CompressedBlock,
        StoredSnapshotHeader => SnapshotRecords.Header,
        _ => throw new ArgumentException($"Not a journal event: {o?.GetType()}.", nameof(o)),
    };

    /// <summary>
    /// The same bytes as <see cref="ToBinary"/>, without a copy if they are a slice of a larger buffer, such as a batch within the frame
    /// that carries it.
    /// </summary>
    /// <param name="obj">A journal event.</param>
    public ReadOnlyMemory<byte> ToMemory(object obj) =>
        obj is JournaledEntries entries ? BatchPacking.Shortest(entries.Entries.Batch) : ToBinary(obj);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => obj switch
    {
        JournaledEntries entries => PeerFrameSerializer.Bytes(BatchPacking.Shortest(entries.Entries.Batch)),
        JournaledTermState { State: var state } => IsShort(state) ? Write(state) : RecoveryRecords.Write(state),
        JournaledRecovery recovery => RecoveryRecords.Write(recovery.Event),
        JournaledIncarnation incarnation => IncarnationRecords.Write(incarnation.Event),
        JournaledCompaction compaction => SnapshotRecords.Write(compaction.Compaction),
        StoredSnapshotBlock block => SnapshotRecords.Write(block),
        StoredSnapshotHeader header => SnapshotRecords.Write(header),
        _ => throw new ArgumentException($"Not a journal event: {obj?.GetType()}.", nameof(obj)),
    };

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        EntriesManifest or CompressedEntriesManifest =>
            BatchPacking.TryDecode(bytes, MaxBatchBytes, out EntryBatch? batch, out string? error)
                ? new JournaledEntries(new EntriesAppended(batch))
                : new UnreadableEvent(error),
        TermManifest => ReadTerm(bytes),
        IncarnationRecords.Taken or IncarnationRecords.Met => IncarnationRecords.Read(bytes, manifest)!,
        _ => SnapshotRecords.Read(bytes, manifest) ?? RecoveryRecords.Read(bytes, manifest) ?? new UnreadableEvent($"an event with the unknown manifest '{manifest}'"),
    };

    private static bool IsShort(TermState state) => state.Generation == Generation.First && state.Committed == LogIndex.Zero;

    private static byte[] Write(TermState state)
    {
        byte[] bytes = new byte[TermSize];
        SealedRecord.WriteIdentity(bytes, state.Identity);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(4), state.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), state.VotedFor.Value);
        return SealedRecord.Seal(bytes);
    }

    private static object ReadTerm(byte[] bytes)
    {
        if (bytes.Length != TermSize)
        {
            return new UnreadableEvent($"a term of {bytes.Length} bytes instead of {TermSize}");
        }

        if (!SealedRecord.HasItsChecksum(bytes))
        {
            return new UnreadableEvent("a term with a wrong checksum");
        }

        long term = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(4));
        if (bytes[0] != 1 || term < 0)
        {
            return new UnreadableEvent($"a term of format version {bytes[0]} with value {term}");
        }

        return new JournaledTermState(new TermState(new Term(term), new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(12)))) { Identity = SealedRecord.ReadIdentity(bytes) });
    }
}
