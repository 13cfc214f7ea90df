using System.Buffers.Binary;
using System.Text;

namespace RaftActors.Features.Comparison;

/// <summary>What a member has last found about its state. The numbers are stored.</summary>
internal enum Finding : byte
{
    /// <summary>It differs from the majority's.</summary>
    Outvoted = 0,

    /// <summary>Nothing is wrong, and a replay has to reach the checkpoint.</summary>
    Reached = 1,

    /// <summary>A replay has not reached the checkpoint.</summary>
    NotReached = 2,

    /// <summary>The same code has given other results, so its replays prove nothing until the revision changes.</summary>
    NotRepeatable = 3,

    /// <summary>The members' states differ, and no majority agrees. Release 0.7.0 ignores such a record.</summary>
    Disputed = 4,
}

/// <summary>The one record that a member keeps about its state: that it has diverged, or what a replay has to reach.</summary>
/// <remarks>
/// Little-endian, extend-only: version 1, finding 1, a costly checkpoint 1, of a replay 1, incarnation 8, index 8, length of the
/// text 4, text in UTF-8; optionally the revision 4; after that, optionally a checkpoint: term 8, code 8, the number of witnesses 1,
/// basis 8 and hash 8 of each, and the runtime in UTF-8 after its length as a varint. With a checkpoint the incarnation is inverted. It
/// is stored as a snapshot block under a persistence id of its own.
/// </remarks>
/// <param name="Incarnation">The member's. A verdict that was left behind says nothing about a later member with the same id.</param>
/// <param name="Index">Where the state was hashed.</param>
/// <param name="Hashes">What each member reported, or what differs from the checkpoint, for people.</param>
internal sealed record StoredVerdict(ulong Incarnation, LogIndex Index, string Hashes)
{
    private const byte Version = 1;
    private const int HeadSize = 24;

    public Finding Finding { get; init; }

    /// <summary>The member was outvoted while its replay was checked, so its node must not let a rollout go on.</summary>
    public bool IsOfReplay { get; init; }

    /// <summary>The <c>history-revision</c> under which it was found.</summary>
    public int Revision { get; init; }

    /// <summary>Null only for <see cref="Finding.Outvoted"/> and <see cref="Finding.Disputed"/>.</summary>
    public Checkpoint? Checkpoint { get; init; }

    /// <summary>That of the checkpoint's entry.</summary>
    public Term Term { get; init; }

    /// <summary>The state must not be served.</summary>
    public bool IsDoubt => Finding is Finding.Outvoted or Finding.NotReached;

    /// <summary>Null if the bytes are damaged, or of another version.</summary>
    public static StoredVerdict? Decode(ReadOnlySpan<byte> bytes)
    {
        int length = bytes.Length < HeadSize || bytes[0] != Version ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[20..]);
        if (length < 0 || length > bytes.Length - HeadSize || !Enum.IsDefined((Finding)bytes[1]))
        {
            return null;
        }

        ReadOnlySpan<byte> rest = bytes[(HeadSize + length)..];
        StoredVerdict verdict = new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[4..]),
            new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(bytes[12..])),
            Encoding.UTF8.GetString(bytes.Slice(HeadSize, length)))
        {
            Finding = (Finding)bytes[1],
            IsOfReplay = bytes[3] == 1,
            Revision = rest.Length < sizeof(int) ? 0 : BinaryPrimitives.ReadInt32LittleEndian(rest),
        };
        return verdict.Finding is Finding.Outvoted or Finding.Disputed
            ? verdict
            : verdict.WithCheckpoint(rest.ToArray(), isCostly: bytes[2] == 1);
    }

    /// <summary>Whether it says anything about a member that has just started.</summary>
    public bool Concerns(FeatureContext member) =>
        Incarnation == member.Raft.Incarnation && Revision == member.Options.HistoryRevision
        && (Finding is Finding.Outvoted or Finding.NotRepeatable or Finding.Disputed
            || (Index >= member.Raft.AppliedIndex && member.Raft.TermAt(Index) == Term));

    public byte[] Encode()
    {
        byte[] text = Encoding.UTF8.GetBytes(Hashes);
        using MemoryStream bytes = new();
        using BinaryWriter to = new(bytes);
        to.Write([Version, (byte)Finding, Checkpoint is { IsCostly: true } ? (byte)1 : (byte)0, IsOfReplay ? (byte)1 : (byte)0]);
        to.Write(Checkpoint is null ? Incarnation : ~Incarnation);
        to.Write(Index.Value);
        to.Write(text.Length);
        to.Write(text);
        if (Revision != 0 || Checkpoint is not null)
        {
            to.Write(Revision);
        }

        if (Checkpoint is not null)
        {
            to.Write(Term.Value);
            to.Write(Checkpoint.Code);
            to.Write((byte)Checkpoint.Witnesses.Length);
            foreach (Witness witness in Checkpoint.Witnesses)
            {
                to.Write(witness.Basis);
                to.Write(witness.Hash);
            }

            to.Write(Checkpoint.Runtime);
        }

        return bytes.ToArray();
    }

    private StoredVerdict? WithCheckpoint(byte[] bytes, bool isCostly)
    {
        using BinaryReader from = new(new MemoryStream(bytes));
        try
        {
            (_, long term, ulong code) = (from.ReadInt32(), from.ReadInt64(), from.ReadUInt64());
            Witness[] witnesses = [.. Enumerable.Range(0, from.ReadByte()).Select(_ => new Witness(from.ReadUInt64(), from.ReadUInt64()))];
            Checkpoint checkpoint = new([.. witnesses], code, from.ReadString()) { IsCostly = isCostly };
            return this with { Incarnation = ~Incarnation, Term = new Term(term), Checkpoint = checkpoint };
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            return null;
        }
    }
}
