namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>The disk with which a member comes from an older release.</summary>
internal static class OldJournal
{
    private static readonly StreamIdentity Identity = new(0x01D);

    /// <summary>Writes the journal of a stream that was stopped when all members had the first entry of its first leader.</summary>
    public static void Write(SimulatedMember member, StreamMembership founders, OldJournals kind)
    {
        Term first = new(1);
        TermState vote = new(first, founders.Voters[0]);
        RaftEvent[] journal = kind == OldJournals.WithoutIdentity
            ? [vote, NoOp([])]
            :
            [
                new IncarnationTaken(IncarnationOf(member.Id)),
                .. founders.Peers(member.Id).Select(peer => new MemberMet(peer, EntryId.Zero, IncarnationOf(peer))),
                vote,
                NoOp(BitConverter.GetBytes(Identity.Value)),
                vote with { Identity = Identity },
            ];
        Array.ForEach(journal, fact => member.Journal.Write(JournalMark.Zero, fact));
        member.Journal.Sync();

        EntriesAppended NoOp(byte[] data) => new(EntryBatch.Create(first, new LogIndex(1), [new ProposedEntry(EntryKind.NoOp, data)]));
    }

    // Those that members generate are odd.
    private static ulong IncarnationOf(NodeId id) => 2UL * id.Value;
}
