namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// Members of another cluster that took over addresses and ids of this one, or the other way round: leaders with higher terms and other
/// entries, candidates, and voters that grant and acknowledge everything. Nothing of it may have any effect.
/// </summary>
internal sealed class RandomStrangers(CoreCluster cluster, SimulationSchedule schedule)
{
    private static readonly NodeId Nobody = new(900);
    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(71);
    private readonly StreamIdentity _theirs = StreamIdentity.Draw(new SimulationRandom(schedule.Seed).Fork(72).Next());

    /// <summary>How often one of them has spoken.</summary>
    public int Count { get; private set; }

    /// <summary>They speak until the end, also when everything else has healed.</summary>
    public void Begin()
    {
        if (cluster.Profile.Strangers)
        {
            Next();
        }
    }

    private void Next() => cluster.Time.In(_random.Between(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(60)), () =>
    {
        SimulatedMember victim = _random.Pick(cluster.Members);
        if (victim.Core is { } core && WhoSpeaksTo(core) is { IsNone: false } from)
        {
            Count++;
            cluster.BeginToAct(victim);
            victim.Take(new RaftInput.Received(from, Message(core)) { Generation = core.Generation, Identity = _theirs }, -1);
        }

        Next();
    });

    /// <summary>
    /// Before a member has been told which stream it belongs to, the address alone tells that a frame is of a member that it knows: so only
    /// others speak then. Who was started to join knows nobody, and belongs to the first stream that takes it in.
    /// </summary>
    private NodeId WhoSpeaksTo(RaftCore core)
    {
        NodeId other = _random.Pick(cluster.Members).Id;
        return core.Identity.IsGiven ? (other == core.Options.Self ? Nobody : other)
            : core.Options.Membership.Members.IsEmpty ? NodeId.None
            : Nobody;
    }

    private PeerMessage Message(RaftCore core)
    {
        Term term = new(core.Term.Value + _random.Between(1, 4));
        EntryId far = new(term, core.LastEntry.Index + 5);
        return _random.Below(7) switch
        {
            0 or 1 => new AppendEntries(term, 1, EntryId.Zero, new LogIndex(3), [Entries(term)]),
            2 => new RequestVote(term, far, PreVote: _random.Chance(0.5), Transfer: true),
            3 when core.Role == Role.PreCandidate => new RequestVoteReply(core.Term, core.Term.Next, PreVote: true, Granted: true),
            3 => new RequestVoteReply(core.Term, core.Term, PreVote: false, Granted: true),
            4 => new AppendEntriesReply(core.Term, (ulong)_random.Between(1, 100), true, core.LastEntry.Index),
            5 => new TimeoutNow(term),
            _ => new RecoveryNotice(term, core.Membership),
        };
    }

    private EntryBatch Entries(Term term) => EntryBatch.Create(term, new LogIndex(1), [Entry(), Entry(), Entry()]);

    private ProposedEntry Entry() => new(EntryKind.Normal, BitConverter.GetBytes(_random.Next()));
}
