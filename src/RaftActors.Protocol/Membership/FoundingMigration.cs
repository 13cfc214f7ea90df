namespace RaftActors.Protocol;

/// <summary>Checks a journal against the configuration, and derives the founding record that older releases did not store.</summary>
internal static class FoundingMigration
{
    /// <summary>The record to store for a journal in use that lacks one; null when there is nothing to migrate.</summary>
    /// <exception cref="ArgumentException">The journal is another node's, or proves that the member list was edited.</exception>
    public static Founding? Check(RaftState state)
    {
        if (state.Founding is { } stored)
        {
            CheckOwner(stored, state.Self);
            if (!MayBeFounder(stored, state))
            {
                return null;
            }
        }
        else if (state.Term == Term.Zero && state.Log.Last == EntryId.Zero && !state.Identity.IsGiven)
        {
            return null;
        }

        StreamMembership listed = state.Configured;
        bool isInForce = !listed.Members.IsEmpty && state.Memberships.CurrentIndex == LogIndex.Zero && !WasAdded(state);
        if (isInForce && WhyEdited(state, listed) is { } evidence)
        {
            throw Contradiction(
                $"the configuration lists {listed}, but {evidence}. The release that wrote this journal did not store the membership. "
                + "Start once with the member list that the stream ran with, then change it with 'raftactors members'");
        }

        return new Founding(state.Self, listed, isInForce, Joins: listed.Members.IsEmpty);
    }

    private static void CheckOwner(Founding stored, NodeId self)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.JournalOfAnotherNodeIsUsed)
        {
            return;
        }

#endif
        if (stored.Node != self)
        {
            // A restore marks the journal with one of the two highest ids until it has finished (docs/internals/formats.md).
            throw Contradiction(stored.Node.Value >= uint.MaxValue - 1
                ? $"a restore into this journal was interrupted, or it belongs to node {stored.Node}. Run 'raftactors restore' again"
                : $"this journal belongs to node {stored.Node}, not to node {self}");
        }
    }

#pragma warning disable MA0015 // Operators read this message, and a parameter name would be appended to it.
    private static ArgumentException Contradiction(string message) => new(message);
#pragma warning restore MA0015

    // A founder that was upgraded with "join" set by mistake gets its member list back when the setting is removed.
    private static bool MayBeFounder(Founding stored, RaftState state) =>
        stored.Membership.Members.IsEmpty && !state.Configured.Members.IsEmpty && state.Log.Last != EntryId.Zero && !WasAdded(state);

    private static bool WasAdded(RaftState state) => state.Incarnations.OwnTenure is { } tenure && tenure != EntryId.Zero;

    // A member stores the incarnation of every peer that it follows or counts, so the journal names founders even without a record.
    private static string? WhyEdited(RaftState state, StreamMembership listed)
    {
        NodeId[] met = [.. state.Incarnations.All.Where(m => m.Joined == EntryId.Zero).Select(m => m.Member).Order()];
        NodeId[] missing = [.. met.Where(id => listed.Find(id) is null)];
        if (missing.Length > 0)
        {
            return $"the journal also knows the members {string.Join(',', missing)}";
        }

        bool ledAlone = met.Length == 0 && state.Incarnations.Own != 0 && state.VotedFor == state.Self && state.Log.Last != EntryId.Zero;
        return ledAlone && listed.Voters.Length > 1 ? $"node {state.Self} wrote the journal as the only voter" : null;
    }
}
