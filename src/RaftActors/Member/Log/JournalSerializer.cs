using System.Buffers.Binary;
using Akka.Actor;
using Akka.Serialization;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Network.Compression;
using RaftActors.Remoting;

namespace RaftActors.Persistence;

/// <summary>
/// The Akka serializer of the events in a member's journal. The encoding is public and versioned, and may only be extended.
/// </summary>
/// <remarks>
/// The manifests, with the sizes of little-endian fields in bytes:
/// <list type="bullet">
/// <item>E1: an <see cref="EntryBatch"/>, exactly as it is in the log and on the wire. E2: the same, compressed.</item>
/// <item>T1: version 1, identity of the stream 3 (0: unknown), term 8, voted for 4, CRC32C 4 over the bytes before it.</item>
/// <item>
/// T2, written once a recovery was forced or a committed entry was disputed: like T1, with generation 8, its first term 8 and the commit
/// index 8 before the CRC.
/// </item>
/// <item>S1 to S3 belong to snapshots (see <c>SnapshotRecords</c>), R1 and R2 to forced recoveries (see <c>RecoveryRecords</c>).</item>
/// </list>
/// </remarks>
internal sealed class JournalSerializer : SerializerWithStringManifest, IMemorySerializer
{
    /// <summary>The Akka serializer id. Journals store it with every event, so it must never change.</summary>
    internal const int Id = 4712;

    /// <summary>The stored manifest of an event that holds an uncompressed batch of log entries.</summary>
    private const string EntriesManifest = "E1";

    /// <summary>The stored manifest of an event that holds a compressed batch of log entries.</summary>
    private const string CompressedEntriesManifest = "E2";

    /// <summary>The stored manifest of an event that holds the current term and the vote, in the short format.</summary>
    private const string TermManifest = "T1";

    /// <summary>The size in bytes of a stored term and vote in the short format, with its version, stream identity and checksum.</summary>
    private const int TermSize = 20;

    /// <summary>
    /// The most bytes to which a stored batch may decompress. It is above the largest entry and batch that settings allow.
    /// </summary>
    private const int MaxBatchBytes = (1 << 30) + (1 << 24);

    /// <summary>Called by Akka, which creates the serializer from its binding in serializers.conf.</summary>
    /// <param name="system">The actor system.</param>
    public JournalSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <summary>The id by which Akka finds this serializer for a stored event. It never changes.</summary>
    public override int Identifier => Id;

    /// <summary>
    /// Returns the manifest that is stored with an event or snapshot record. It names the kind and the format of its bytes.
    /// </summary>
    public override string Manifest(object o) => o switch
    {
        JournaledEntries entries => BatchPacking.IsPacked(entries.Entries.Batch) ? CompressedEntriesManifest : EntriesManifest,
        JournaledTermState { State: var state } => FitsShortFormat(state) ? TermManifest : RecoveryRecords.TermWithGeneration,
        JournaledRecovery recovery => RecoveryRecords.ManifestOf(recovery.Event),
        JournaledIncarnation incarnation => IncarnationRecords.ManifestOf(incarnation.Event),
        JournaledCompaction { Compaction.Snapshot.Last.Index: var index } =>
            Epochs.IsAfterGap(index) ? SnapshotRecords.CompactionAfterGap : SnapshotRecords.Compaction,
        StoredSnapshotBlock block => block.Compressed is null ? SnapshotRecords.Block : SnapshotRecords.CompressedBlock,
        StoredSnapshotHeader => SnapshotRecords.Header,
        _ => throw new ArgumentException($"Not a journal event: {o?.GetType()}.", nameof(o)),
    };

    /// <summary>
    /// Encodes an event to the same bytes as <see cref="ToBinary"/>, but does not copy a batch that is a slice of a larger buffer, such as
    /// the frame that carried it.
    /// </summary>
    /// <param name="obj">A journal event.</param>
    public ReadOnlyMemory<byte> ToMemory(object obj) =>
        obj is JournaledEntries entries ? BatchPacking.Shortest(entries.Entries.Batch) : ToBinary(obj);

    /// <summary>Encodes a journal event or snapshot record in the format that <see cref="Manifest"/> names for it.</summary>
    public override byte[] ToBinary(object obj) => obj switch
    {
        JournaledEntries entries => PeerFrameSerializer.Bytes(BatchPacking.Shortest(entries.Entries.Batch)),
        JournaledTermState { State: var state } => FitsShortFormat(state) ? WriteTerm(state) : RecoveryRecords.Write(state),
        JournaledRecovery recovery => RecoveryRecords.Write(recovery.Event),
        JournaledIncarnation incarnation => IncarnationRecords.Write(incarnation.Event),
        JournaledCompaction compaction => SnapshotRecords.Write(compaction.Compaction),
        StoredSnapshotBlock block => SnapshotRecords.Write(block),
        StoredSnapshotHeader header => SnapshotRecords.Write(header),
        _ => throw new ArgumentException($"Not a journal event: {obj?.GetType()}.", nameof(obj)),
    };

    /// <summary>
    /// Decodes a stored event by its manifest. Damaged bytes and unknown manifests yield a placeholder instead of an exception, so that the
    /// recovery can report the sequence number of the event.
    /// </summary>
    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        EntriesManifest or CompressedEntriesManifest =>
            BatchPacking.TryDecode(bytes, MaxBatchBytes, out EntryBatch? batch, out string? error)
                ? new JournaledEntries(new EntriesAppended(batch))
                : new UnreadableEvent(error),
        TermManifest => ReadTerm(bytes),
        IncarnationRecords.Taken or IncarnationRecords.Met => IncarnationRecords.Read(bytes, manifest)!,
        _ => SnapshotRecords.Read(bytes, manifest)
            ?? RecoveryRecords.Read(bytes, manifest)
            ?? new UnreadableEvent($"an event with the unknown manifest '{manifest}'"),
    };

    /// <summary>
    /// Returns whether a term and vote fit the short format T1. That has no fields for the generation, which changes with a forced
    /// recovery, or for the commit index, which is stored only after a restore from a backup or a disputed entry.
    /// </summary>
    private static bool FitsShortFormat(TermState state) => state.Generation == Generation.First && state.Committed == LogIndex.Zero;

    /// <summary>Encodes a term and vote in the short format T1, with the stream's identity and a checksum.</summary>
    private static byte[] WriteTerm(TermState state)
    {
        byte[] bytes = new byte[TermSize];
        SealedRecord.WriteIdentity(bytes, state.Identity);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(4), state.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), state.VotedFor.Value);
        return SealedRecord.Seal(bytes);
    }

    /// <summary>
    /// Decodes a term and vote in the short format T1. Returns an <see cref="UnreadableEvent"/> if its length, checksum, version or term is
    /// wrong.
    /// </summary>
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

        NodeId votedFor = new(BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(12)));
        return new JournaledTermState(new TermState(new Term(term), votedFor) { Identity = SealedRecord.ReadIdentity(bytes) });
    }
}
