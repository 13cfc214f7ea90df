namespace RaftActors.Protocol.Tests.Simulation;

// The disk with which a member comes from an older release.
internal sealed partial class SimulatedMember
{
    private static readonly StreamIdentity OldIdentity = new(0x01D);

    /// <summary>Writes the journal of a stream that was stopped when all members had the first entry of its first leader.</summary>
    internal void WriteOldJournal(OldJournals kind)
    {
        Term first = new(1);
        TermState vote = new(first, _membership.Voters[0]);
        RaftEvent[] journal = kind == OldJournals.WithoutIdentity
            ? [vote, NoOp([])]
            :
            [
                new IncarnationTaken(OldIncarnation(Id)),
                .. _membership.Peers(Id).Select(peer => new MemberMet(peer, EntryId.Zero, OldIncarnation(peer))),
                vote,
                NoOp(BitConverter.GetBytes(OldIdentity.Value)),
                vote with { Identity = OldIdentity },
            ];
        Array.ForEach(journal, fact => Journal.Write(JournalMark.Zero, fact));
        Journal.Sync();

        EntriesAppended NoOp(byte[] data) => new(EntryBatch.Create(first, new LogIndex(1), [new ProposedEntry(EntryKind.NoOp, data)]));

        // Those that members generate are odd.
        static ulong OldIncarnation(NodeId id) => 2UL * id.Value;
    }
}
