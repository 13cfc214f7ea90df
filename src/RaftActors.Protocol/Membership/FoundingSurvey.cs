namespace RaftActors.Protocol;

/// <summary>What an empty member learns from the listed nodes, until it knows whether it founds the stream or waits to be added.</summary>
internal sealed class FoundingSurvey(RaftState state)
{
    // The member lists of the nodes that are empty too.
    private readonly Dictionary<NodeId, StreamMembership> _lists = [];

    // The nodes whose latest answer was a veto. It holds while they are down, as they are for their restore.
    private readonly SortedSet<NodeId> _vetoes = [];
    private TimeSpan? _quorumSince;

    /// <summary>What the listed nodes have said about their files to import.</summary>
    public FileComparison Files { get; } = new(state);

    /// <summary>An operator has asked for an election: a quorum does not wait for the other nodes.</summary>
    public bool IsUrged { get; set; }

    /// <summary>The listed nodes that had not agreed when this member founded the stream with a quorum.</summary>
    public IReadOnlyList<NodeId> Absent { get; private set; } = [];

    /// <summary>What the member waits for, in words.</summary>
    public string WhyWaiting
    {
        get
        {
            IEnumerable<string> open = Listed.Peers(state.Self).Select(WhyWaitsFor).OfType<string>();
            string needed = Files.IsNeeded ? "all"
                : state.Options.WaitsForAllFounders ? "all (wait-for-all-founders)"
                : "a quorum";
            return $"no leader is known: founding the stream needs {needed} of {Listed}; {string.Join(", ", open)}";
        }
    }

    private StreamMembership Listed => state.Configured;

    /// <summary>The record of a founder, once enough listed nodes are empty and have the same list; null before.</summary>
    public Founding? Conclude()
    {
        if (Listed.Members.IsEmpty || state.Options.VetoesFounding || _vetoes.Count > 0)
        {
            return null;
        }

        Founding founder = new(state.Self, Listed, IsExact: true, Joins: false);
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.EmptyNodesFoundWithoutAsking)
        {
            return founder;
        }

#endif
        bool areListsEqual = Listed.Members.All(m => Agrees(m.Id));
        if (Files.IsNeeded)
        {
            Files.Conclude(areListsEqual);
            return null;
        }

        if (areListsEqual)
        {
            return founder;
        }

        // A node that has not answered may hold the stream, so a mere quorum gives it time.
        bool isQuorum = Listed.Voters.Count(Agrees) >= Listed.Quorum.ElectionSize(Listed.Voters.Length);
        _quorumSince = isQuorum ? _quorumSince ?? state.Now : null;
        bool hasWaited = IsUrged || state.Now - _quorumSince >= state.Options.ElectionTimeoutMax;
        if (!isQuorum || !hasWaited || state.Options.WaitsForAllFounders)
        {
            return null;
        }

        Absent = [.. Listed.Members.Select(m => m.Id).Where(id => !Agrees(id))];
        return founder;
    }

    /// <summary>A listed node has said whether it has <see cref="RaftOptions.VetoesFounding"/>.</summary>
    public void NoteVeto(NodeId from, bool vetoes)
    {
        bool hasChanged = vetoes ? _vetoes.Add(from) : _vetoes.Remove(from);
        if (hasChanged)
        {
            state.Emit(new Effect.FoundingVetoed(_vetoes.Count > 0 ? _vetoes.Min : NodeId.None));
        }
    }

    /// <summary>A node has said what it holds.</summary>
    /// <param name="from">The node.</param>
    /// <param name="peer">Its introduction, which has a membership.</param>
    /// <returns>The record to store; null when nothing is decided yet.</returns>
    public Founding? Hear(NodeId from, Introduction peer)
    {
        Founding? theirs = peer.Founding;
        StreamMembership current = peer.Membership!;
        if (theirs is null || (!theirs.IsExact && current.Members.IsEmpty))
        {
            _lists[from] = current;
            return Conclude();
        }

        // A founder that starts late takes the stored membership, whatever its own list says by now.
        StreamMembership founders = theirs.IsExact ? theirs.Membership : current;

        // Only the sole founder can have added other voters, so it has lost its disk. As a founder it would elect itself again.
        bool hasOutgrownSelf = founders.Voters is [var sole] && sole == state.Self && current.Voters.Any(id => id != state.Self);

        // A founder accepts the stream's identity only from another founder, so one that has outlasted them all would wait for ever.
        bool isLastFounder = founders.Peers(state.Self) is [_, ..] others && !current.Members.IsEmpty
            && others.All(id => current.Find(id) is null);
        if (hasOutgrownSelf || isLastFounder || founders.Find(state.Self) is null || founders.JoinedAt(state.Self) != EntryId.Zero)
        {
            return Joining(theirs);
        }

        if (!Files.MayJoin(from, peer))
        {
            _lists.Remove(from);
            return null;
        }

        // The current membership may be uncommitted. If it is rolled back, both nodes must fall back on the same one.
        StreamMembership initial = theirs.Membership.Find(state.Self) is null ? founders : theirs.Membership;
        return new Founding(state.Self, initial, theirs.IsExact, Joins: false);
    }

    /// <summary>The same for a member that was told to join: it belongs to the first stream whose membership names it.</summary>
    /// <param name="peer">What the node has said.</param>
    /// <param name="leads">True when it has also sent entries.</param>
    public Founding? HearAsJoiner(Introduction peer, bool leads)
    {
        if (peer.Founding is not { } theirs || peer.Membership!.Find(state.Self) is null)
        {
            return null;
        }

        // A stream that is created later lists this node as a founder although "join" is still set, and no entry will ever add it.
        bool isNewFounder = theirs.IsExact && theirs.Membership.Find(state.Self) is not null
            && peer.Membership.JoinedAt(state.Self) == EntryId.Zero && !peer.Known.Any(m => m.Member == state.Self);
        return !isNewFounder ? Joining(theirs) : leads ? theirs with { Node = state.Self, Joins = false } : null;
    }

    /// <summary>What is missing from one listed node, in words; null for nothing.</summary>
    private string? WhyWaitsFor(NodeId id) => _lists.GetValueOrDefault(id) switch
    {
        null => Files.WhyWaitsFor(id) ?? $"node {id} has not answered",
        { Members.IsEmpty: true } => $"node {id} waits to join",
        var list when !Agrees(id) => $"node {id} lists {list}",
        _ => Files.WhyWaitsFor(id),
    };

    private Founding Joining(Founding theirs) =>
        new(state.Self, theirs.IsExact ? theirs.Membership : StreamMembership.Empty, theirs.IsExact, Joins: true);

    private bool Agrees(NodeId id) => id == state.Self || (_lists.TryGetValue(id, out StreamMembership? list) && list.DecidesLike(Listed));
}
