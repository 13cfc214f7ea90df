using System.Buffers.Binary;
using System.Collections.Immutable;
using RaftActors.Internal.Network.Frames;
using RaftActors.Persistence;
using static RaftActors.Internal.Members.Log.SealedRecord;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The byte forms of incarnations in a journal. Public, versioned, extend-only, little-endian; each event begins with version 1, reserved 3 and ends with a CRC32C 4 over the bytes before it. I1, the
/// incarnation that the member took: incarnation 8. I2, another member's: member 4, the entry that took it in (term 8, index 8; 0 for a member of the beginning), incarnation 8. Behind the generation
/// of a compaction (S1, see <c>SnapshotRecords</c>): the member's own incarnation 8, number of others 4, and for each the same 28 bytes as in I2.
/// I1 and S1 end with the founding record (<see cref="FoundingBytes"/>) when there is one.
/// </summary>
internal static class IncarnationRecords
{
    public const string Taken = "I1";
    public const string Met = "I2";

    public static string ManifestOf(RaftEvent fact) => fact is IncarnationTaken ? Taken : Met;

    public static byte[] Write(RaftEvent fact)
    {
        byte[] founding = FoundingBytes.Encode((fact as IncarnationTaken)?.Founding);
        byte[] bytes = new byte[Prefix + (fact is IncarnationTaken ? 8 + founding.Length : MemberMetBytes.Size) + Crc];
        if (fact is IncarnationTaken taken)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(Prefix), taken.Incarnation);
            founding.CopyTo(bytes, Prefix + 8);
        }
        else
        {
            MemberMetBytes.Write(bytes.AsSpan(Prefix), (MemberMet)fact);
        }

        return Seal(bytes);
    }

    /// <summary>Null for manifests of others.</summary>
    public static object? Read(byte[] bytes, string manifest)
    {
        if (manifest is not (Taken or Met))
        {
            return null;
        }

        if (WhyBad(bytes, manifest == Taken ? 8 : MemberMetBytes.Size) is not null)
        {
            return new UnreadableEvent($"an incarnation of {bytes.Length} bytes, with a wrong checksum or of another version");
        }

        RaftEvent? fact = manifest == Taken ? ReadTaken(bytes.AsSpan()[Prefix..^Crc]) : ReadMet(bytes.AsSpan(Prefix));
        return fact is null or IncarnationTaken { Incarnation: 0 } ? new UnreadableEvent("an incarnation with impossible contents") : new JournaledIncarnation(fact);
    }

    /// <summary>How many bytes a compaction needs; 0 when it says nothing.</summary>
    public static int SizeOf(LogCompacted compaction) =>
        IsIn(compaction) ? 12 + (MemberMetBytes.Size * compaction.Met.Length) + FoundingBytes.Encode(compaction.Founding).Length : 0;

    public static bool IsIn(LogCompacted compaction) => compaction.Incarnation != 0 || !compaction.Met.IsEmpty;

    public static void Write(Span<byte> to, LogCompacted compaction)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to, compaction.Incarnation);
        BinaryPrimitives.WriteInt32LittleEndian(to[8..], compaction.Met.Length);
        to = to[12..];
        foreach (MemberMet met in compaction.Met)
        {
            MemberMetBytes.Write(to, met);
            to = to[MemberMetBytes.Size..];
        }

        FoundingBytes.Encode(compaction.Founding).CopyTo(to);
    }

    /// <summary>Null when the bytes are impossible.</summary>
    public static LogCompacted? Read(ReadOnlySpan<byte> bytes, LogCompacted compaction)
    {
        if (bytes.IsEmpty)
        {
            return compaction;
        }

        int count = bytes.Length < 12 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        if (count < 0 || count > (bytes.Length - 12) / MemberMetBytes.Size)
        {
            return null;
        }

        ulong own = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        ImmutableArray<MemberMet>.Builder met = ImmutableArray.CreateBuilder<MemberMet>(count);
        for (int i = 0; i < count; i++)
        {
            if (ReadMet(bytes[(12 + (MemberMetBytes.Size * i))..]) is not { } one)
            {
                return null;
            }

            met.Add(one);
        }

        return FoundingBytes.TryRead(bytes[(12 + (MemberMetBytes.Size * count))..], out Founding? founding)
            ? compaction with { Incarnation = own, Met = count == 0 ? [] : met.MoveToImmutable(), Founding = founding }
            : null;
    }

    private static IncarnationTaken? ReadTaken(ReadOnlySpan<byte> bytes) => FoundingBytes.TryRead(bytes[8..], out Founding? founding)
        ? new IncarnationTaken(BinaryPrimitives.ReadUInt64LittleEndian(bytes)) { Founding = founding }
        : null;

    private static MemberMet? ReadMet(ReadOnlySpan<byte> bytes)
    {
        MemberMet met = MemberMetBytes.Read(bytes);
        return met.Member.IsNone || met.Incarnation == 0 || met.Joined.Term < Term.Zero || met.Joined.Index < LogIndex.Zero ? null : met;
    }
}
