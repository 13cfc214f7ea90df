using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Protocol;

/// <summary>
/// What version 2 of a membership adds behind the two lists of members: sections, each with a number 1, a length 4 and its content. A reader skips sections that it does not know, and
/// what stands in a section behind what it knows; a section without content that matters is not written. Values of members stand in the order of the lists, members first, then outgoing.
/// </summary>
/// <remarks>
/// 1, quorums: for the members, then for the outgoing ones: commit 2, election 2, number of required groups 2, each group 4. 2, groups: one of 4 for each member. 3, recovery:
/// generation 8 (number in the upper half, origin in the lower), first term 8, base term 8 and index 8, then a list of members like the two in front: those left out.
/// 4, tenures: number of members that were not there from the beginning 2, then for each id 4, term 8 and index 8 of the entry that took it
/// in. 5, identity of the stream 4. 6, incarnations: for each member of section 4, in its order, in which one it was taken in 8; 0 when
/// nobody had met it. 7, healing: id 4, the kind that the member gets back 1, and the incarnation of its new disk 8.
/// </remarks>
internal static class MembershipSections
{
    private const byte Quorums = 1;
    private const byte Groups = 2;
    private const byte Recovery = 3;
    private const byte Tenures = 4;
    private const byte Identity = 5;
    private const byte Incarnations = 6;
    private const byte Healing = 7;
    private const int HealingSize = 13;
    private const int TenureSize = 20;
    private const int Head = 5;
    private const int RecoverySize = 32;

    public static byte[] Write(StreamMembership membership)
    {
        bool hasQuorums = !membership.Quorum.IsMajority || !membership.OutgoingQuorum.IsMajority;
        bool hasGroups = membership.Members.Any(m => m.Group != 0) || membership.Outgoing.Any(m => m.Group != 0);
        List<byte> bytes = [];
        if (hasQuorums)
        {
            Add(bytes, Quorums, [.. Encode(membership.Quorum), .. Encode(membership.OutgoingQuorum)]);
        }

        if (hasGroups)
        {
            Add(bytes, Groups, [.. membership.Members.Concat(membership.Outgoing).SelectMany(m => Four(m.Group))]);
        }

        if (membership.Recovery is { } recovery)
        {
            Add(bytes, Recovery, Encode(recovery));
        }

        if (!membership.Tenures.IsEmpty)
        {
            Add(bytes, Tenures, Encode(membership.Tenures));
        }

        if (membership.Identity.IsGiven)
        {
            Add(bytes, Identity, Four((int)membership.Identity.Value));
        }

        if (membership.Tenures.Any(tenure => tenure.Incarnation != 0))
        {
            Add(bytes, Incarnations, [.. membership.Tenures.SelectMany(tenure => Eight(tenure.Incarnation))]);
        }

        if (membership.HealingRecord is { } healing)
        {
            Add(bytes, Healing, [.. Four(unchecked((int)healing.Id.Value)), (byte)healing.Kind, .. Eight(healing.Incarnation)]);
        }

        return [.. bytes];
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, ImmutableArray<Member> members, ImmutableArray<Member> outgoing, [NotNullWhen(true)] out StreamMembership? membership)
    {
        membership = null;
        QuorumRule quorum = QuorumRule.Majority;
        QuorumRule outgoingQuorum = QuorumRule.Majority;
        RecoveryInfo? recovery = null;
        ImmutableArray<MemberTenure> tenures = [];
        ReadOnlySpan<byte> incarnations = [];
        StreamIdentity identity = default;
        HealingRecord? healing = null;
        while (!bytes.IsEmpty)
        {
            int length = bytes.Length < Head ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]);
            if (length < 0 || length > bytes.Length - Head)
            {
                return false;
            }

            ReadOnlySpan<byte> section = bytes.Slice(Head, length);
            incarnations = bytes[0] == Incarnations ? section : incarnations;
            bool isRead = bytes[0] switch
            {
                Quorums => TryReadRule(ref section, out quorum) && TryReadRule(ref section, out outgoingQuorum),
                Groups => TryReadGroups(ref section, ref members) && TryReadGroups(ref section, ref outgoing),
                Recovery => TryReadRecovery(section, out recovery),
                Tenures => TryReadTenures(section, out tenures),
                Identity => TryReadIdentity(section, out identity),
                Healing => TryReadHealing(section, out healing),
                _ => true,
            };
            if (!isRead)
            {
                return false;
            }

            bytes = bytes[(Head + length)..];
        }

        membership = new StreamMembership(members, outgoing, quorum, outgoingQuorum)
        {
            Recovery = recovery,
            Tenures = With(incarnations, tenures),
            Identity = identity,
            HealingRecord = healing,
        };
        return true;
    }

    private static bool TryReadHealing(ReadOnlySpan<byte> bytes, out HealingRecord? healing)
    {
        healing = bytes.Length < HealingSize ? null : new HealingRecord(
            new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes)),
            (MemberKind)bytes[4],
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[5..]));
        return healing is { Kind: <= MemberKind.LogOnly, Incarnation: not 0 };
    }

    private static bool TryReadIdentity(ReadOnlySpan<byte> bytes, out StreamIdentity identity)
    {
        identity = bytes.Length < sizeof(uint) ? default : new StreamIdentity(BinaryPrimitives.ReadUInt32LittleEndian(bytes));
        return identity is { IsGiven: true, Value: <= StreamIdentity.Highest };
    }

    private static ImmutableArray<MemberTenure> With(ReadOnlySpan<byte> incarnations, ImmutableArray<MemberTenure> tenures)
    {
        ImmutableArray<MemberTenure>.Builder all = tenures.ToBuilder();
        for (int i = 0; i < all.Count && incarnations.Length >= sizeof(ulong); i++)
        {
            all[i] = all[i] with { Incarnation = BinaryPrimitives.ReadUInt64LittleEndian(incarnations) };
            incarnations = incarnations[sizeof(ulong)..];
        }

        return all.ToImmutable();
    }

    private static byte[] Encode(ImmutableArray<MemberTenure> tenures)
    {
        byte[] bytes = new byte[2 + (TenureSize * tenures.Length)];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, checked((ushort)tenures.Length));
        Span<byte> at = bytes.AsSpan(2);
        foreach ((NodeId id, EntryId joined, _) in tenures)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(at, id.Value);
            BinaryPrimitives.WriteInt64LittleEndian(at[4..], joined.Term.Value);
            BinaryPrimitives.WriteInt64LittleEndian(at[12..], joined.Index.Value);
            at = at[TenureSize..];
        }

        return bytes;
    }

    private static bool TryReadTenures(ReadOnlySpan<byte> bytes, out ImmutableArray<MemberTenure> tenures)
    {
        tenures = [];
        int count = bytes.Length < 2 ? -1 : BinaryPrimitives.ReadUInt16LittleEndian(bytes);
        if (count < 0 || count > (bytes.Length - 2) / TenureSize)
        {
            return false;
        }

        bytes = bytes[2..];
        ImmutableArray<MemberTenure>.Builder read = ImmutableArray.CreateBuilder<MemberTenure>(count);
        for (int i = 0; i < count; i++)
        {
            EntryId joined = new(new Term(BinaryPrimitives.ReadInt64LittleEndian(bytes[4..])), new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(bytes[12..])));
            if (joined.Term <= Term.Zero || joined.Index <= LogIndex.Zero)
            {
                return false;
            }

            read.Add(new MemberTenure(new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes)), joined));
            bytes = bytes[TenureSize..];
        }

        tenures = read.MoveToImmutable();
        return true;
    }

    private static byte[] Encode(RecoveryInfo recovery)
    {
        byte[] excluded = MembershipCodec.EncodeList(recovery.Excluded);
        byte[] bytes = new byte[RecoverySize + excluded.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, recovery.Generation.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(8), recovery.Since.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), recovery.Base.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), recovery.Base.Index.Value);
        excluded.CopyTo(bytes, RecoverySize);
        return bytes;
    }

    private static bool TryReadRecovery(ReadOnlySpan<byte> bytes, out RecoveryInfo? recovery)
    {
        recovery = null;
        if (bytes.Length < RecoverySize)
        {
            return false;
        }

        ReadOnlySpan<byte> rest = bytes[RecoverySize..];
        Term since = new(BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]));
        EntryId last = new(new Term(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..])), new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..])));
        if (since <= Term.Zero || last.Term < Term.Zero || last.Term >= since || last.Index < LogIndex.Zero || !MembershipCodec.TryRead(ref rest, out ImmutableArray<Member> excluded))
        {
            return false;
        }

        recovery = new RecoveryInfo(Generation.Of(BinaryPrimitives.ReadUInt64LittleEndian(bytes)), since, last, excluded);
        return true;
    }

    private static byte[] Encode(QuorumRule rule)
    {
        byte[] bytes = new byte[6 + (4 * rule.RequiredGroups.Length)];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, checked((ushort)rule.Commit));
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(2), checked((ushort)rule.Election));
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), checked((ushort)rule.RequiredGroups.Length));
        for (int i = 0; i < rule.RequiredGroups.Length; i++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(6 + (4 * i)), rule.RequiredGroups[i]);
        }

        return bytes;
    }

    private static bool TryReadRule(ref ReadOnlySpan<byte> bytes, out QuorumRule rule)
    {
        rule = QuorumRule.Majority;
        if (bytes.Length < 6)
        {
            return false;
        }

        int count = BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]);
        if (count > (bytes.Length - 6) / 4)
        {
            return false;
        }

        ImmutableArray<int>.Builder groups = ImmutableArray.CreateBuilder<int>(count);
        for (int i = 0; i < count; i++)
        {
            int group = BinaryPrimitives.ReadInt32LittleEndian(bytes[(6 + (4 * i))..]);
            if (group <= 0)
            {
                return false;
            }

            groups.Add(group);
        }

        rule = new QuorumRule
        {
            Commit = BinaryPrimitives.ReadUInt16LittleEndian(bytes),
            Election = BinaryPrimitives.ReadUInt16LittleEndian(bytes[2..]),
            RequiredGroups = groups.MoveToImmutable(),
        };
        bytes = bytes[(6 + (4 * count))..];
        return true;
    }

    private static bool TryReadGroups(ref ReadOnlySpan<byte> bytes, ref ImmutableArray<Member> members)
    {
        if (bytes.Length / 4 < members.Length)
        {
            return false;
        }

        ImmutableArray<Member>.Builder read = ImmutableArray.CreateBuilder<Member>(members.Length);
        foreach (Member member in members)
        {
            int group = BinaryPrimitives.ReadInt32LittleEndian(bytes);
            if (group < 0)
            {
                return false;
            }

            read.Add(member with { Group = group });
            bytes = bytes[4..];
        }

        members = read.MoveToImmutable();
        return true;
    }

    private static void Add(List<byte> to, byte number, byte[] content)
    {
        to.Add(number);
        to.AddRange(Four(content.Length));
        to.AddRange(content);
    }

    private static byte[] Four(int value)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, value);
        return bytes;
    }

    private static byte[] Eight(ulong value)
    {
        byte[] bytes = new byte[8];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, value);
        return bytes;
    }
}
