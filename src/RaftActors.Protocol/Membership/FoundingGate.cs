namespace RaftActors.Protocol;

/// <summary>
/// Lets a message reach the protocol only when this member's founding record is durable and the sender is known to share its history.
/// Otherwise the message waits while the two exchange an <see cref="Introduction"/>. See docs/reference/membership.md.
/// </summary>
/// <remarks>
/// The stream's identity alone cannot do this: it exists only after the first commit, and a member without one adopts its peers'.
/// </remarks>
internal sealed class FoundingGate(RaftState state, Introductions introductions, RoleTransitions roles, ElectionLogic election)
{
    private const int MaxPeers = 256;

    private readonly FoundingSurvey _survey = new(state);
    private readonly Dictionary<NodeId, (ulong Incarnation, StreamIdentity Identity)> _verified = [];

    // The latest message is enough, because the protocol repeats what it needs.
    private readonly Dictionary<(NodeId From, bool IsIntroduction), RaftInput.Received> _held = [];
    private Founding? _migrated;
    private bool _mustAnnounce;
    private bool _mayRelease;

    public HistoryConflicts Conflicts { get; } = new(state);

    /// <summary>What an empty member with a member list waits for; null for any other.</summary>
    public string? WhyNotFounded => state.IsUnfounded && !state.Configured.Members.IsEmpty ? _survey.WhyWaiting : null;

    /// <summary>The journal has been replayed.</summary>
    /// <exception cref="ArgumentException">It contradicts the configuration.</exception>
    public void OnRecovered() => _migrated = state.Options.StoresFounding ? FoundingMigration.Check(state) : null;

    /// <summary>The member starts: stores a record that needs nobody's answer.</summary>
    public void Begin()
    {
        Founding? founding = _migrated ?? (state.IsUnfounded ? _survey.Conclude() : null);
        introductions.Begin(founding);
        if (founding is not null)
        {
            state.Emit(new Effect.FoundingStored(founding));
        }
    }

    /// <summary>Listed nodes that are no members may be about to found the stream again, or have done so: they should know.</summary>
    public void Greet()
    {
        if (state.Options.StoresFounding && state.Founding is not null)
        {
            Ask(state.Configured.Peers(state.Self).Where(id => state.Membership.Find(id) is null));
        }
    }

    /// <summary>An election timer has run out, or an operator asks for an election.</summary>
    public void OnElectionDue(bool isUrged = false)
    {
        if (state.IsUnfounded)
        {
            _survey.IsUrged |= isUrged;
            Ask(state.Configured.Peers(state.Self));
            Store(_survey.Conclude());
        }

        Ask(Conflicts.Nodes.Where(id => state.Membership.Find(id) is not null));
    }

    /// <summary>After a message or a confirmed write: goes on with what waited for it.</summary>
    public void Continue(Action<RaftInput.Received> receive)
    {
        if (!_mayRelease || !introductions.MaySpeak)
        {
            return;
        }

        bool isNew = _mustAnnounce;
        (_mayRelease, _mustAnnounce) = (false, false);
        if (isNew)
        {
            introductions.AskAllAgain();
        }

        RaftInput.Received[] held = [.. _held.Values.OrderBy(r => r.Message is not Introduction).ThenBy(r => r.From)];
        _held.Clear();
        Array.ForEach(held, receive);
        if (state.Tally is not null && state.Identity.IsGiven && state.Log.Last == EntryId.Zero)
        {
            roles.BecomeFollower(state.Term, NodeId.None, NodeId.None, "the stream has committed entries that this member lacks");
        }

        bool isSoleVoter = state.Membership.Voters.Length == 1 && !state.Options.ManualElection;
        if (isNew && state.Term == Term.Zero && (_survey.IsUrged || isSoleVoter || state.Options.FirstLeader == state.Self))
        {
            election.OnCampaignRequested();
        }
    }

    /// <summary>True when the message may be processed now.</summary>
    public bool Admits(RaftInput.Received received)
    {
        if (!state.Options.StoresFounding)
        {
            return true;
        }

        if (!introductions.MaySpeak)
        {
            Hold(received);
            return false;
        }

        if (state.Founding is null)
        {
            Survey(received);
            return false;
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.StreamsAreMixed)
        {
            return true;
        }

#endif
        if (state.Identity.IsAnotherThan(received.Identity))
        {
            // A sender without an incarnation cannot be told from the member whose id it uses: StreamGuard drops its message.
            return received.Incarnation == 0 || Refuse(received, $"identity {received.Identity}; this one has {state.Identity}");
        }

        return received.Message is Introduction introduction ? Compare(received, introduction) : IsVerified(received);
    }

    private static bool IsRequest(PeerMessage message) => message is AppendEntries or InstallSnapshot or RequestVote or TimeoutNow;

    private bool IsVerified(RaftInput.Received received)
    {
        if (state.Identity.IsGiven && received.Identity == StreamIdentity.None)
        {
            // Who answers has verified this member. Who wants to lead it must first accept its identity.
            if (IsRequest(received.Message))
            {
                introductions.Ask(received.From);
                return false;
            }

            return true;
        }

        if (_verified.TryGetValue(received.From, out var known) && known == (received.Incarnation, received.Identity))
        {
            return true;
        }

        if (received.Identity == StreamIdentity.Unknown || IsAcquainted(received))
        {
            return Verify(received);
        }

        // Older releases answer no introduction from another generation.
        if (received.Generation != state.Generation && !state.LogIdentity.IsAnotherThan(received.Identity) && !Conflicts.Has(received.From)
            && (state.Identity.IsGiven || !state.Founding!.IsExact || received.Message is RecoveryNotice))
        {
            return true;
        }

        Hold(received);
        introductions.Ask(received.From);
        return false;
    }

    private bool IsAcquainted(RaftInput.Received received) =>
        received.Identity.IsGiven && received.Identity == state.LogIdentity
        && state.Incarnations.Find(received.From, state.Membership.JoinedAt(received.From))?.Incarnation == received.Incarnation;

    private bool Compare(RaftInput.Received received, Introduction peer)
    {
        if (peer.Membership is null)
        {
            // An older release cannot say more. Its identity is adopted only if it counts this node as a member.
            return (!received.Identity.IsGiven || state.LogIdentity == received.Identity || TreatsAsMember(received)) && Verify(received);
        }

        if (peer.Founding is null)
        {
            Conflicts.Resolve(received.From);
            introductions.Answer(received);
            return false;
        }

        HistoryComparison comparison = new(state, received, peer);
        if (!IsAcquainted(received) && comparison.WhyApart() is { } evidence)
        {
            return Refuse(received, evidence);
        }

        if (received.Generation != state.Generation)
        {
            introductions.Answer(received);
        }

        // Nodes on new disks may yet found the stream again. They hear of their loss, but cannot lead a member that has a first entry.
        bool mayFoundAgain = !state.Identity.IsGiven && state.LogIdentity.IsGiven && !peer.LogIdentity.IsGiven && comparison.IsPeerReplaced;
        return mayFoundAgain || Verify(received);
    }

    private void Survey(RaftInput.Received received)
    {
        (NodeId from, PeerMessage message) = received;
        if (!state.Configured.Members.IsEmpty && state.Configured.Find(from) is null)
        {
            // It may be the cluster that had this address before.
            return;
        }

        if (message is Introduction introduction && !state.Configured.Members.IsEmpty)
        {
            _survey.NoteVeto(from, introduction.VetoesFounding);
        }

        Founding? founding = message switch
        {
            Introduction { Membership: not null } peer when state.Configured.Members.IsEmpty =>
                _survey.HearAsJoiner(peer, _held.GetValueOrDefault((from, false))?.Message is AppendEntries or InstallSnapshot),
            Introduction { Membership: { } current } peer => _survey.Hear(from, peer.Founding, current),
            RecoveryNotice notice when notice.Membership.Find(state.Self) is not null =>
                new(state.Self, StreamMembership.Empty, IsExact: false, Joins: true),
            RecoveryNotice => null,
            _ when message is Introduction || received.Identity == StreamIdentity.Unknown =>
                _survey.HearOlder(from, message.Term, TreatsAsMember(received)),
            _ => null,
        };
        if (founding is not null)
        {
            Hold(received);
            Store(founding);
        }
        else if (message is Introduction)
        {
            introductions.Answer(received);
        }
        else
        {
            Hold(received);
            introductions.Ask(from);
        }
    }

    private bool TreatsAsMember(RaftInput.Received received) => received.Message switch
    {
        Introduction peer => peer.Asks || peer.Known.Any(m => m.Member == state.Self)
            || (_held.TryGetValue((received.From, false), out RaftInput.Received? earlier) && TreatsAsMember(earlier)),
        RequestVoteReply reply => reply.Granted,
        var other => IsRequest(other),
    };

    private void Store(Founding? founding)
    {
        if (founding is null)
        {
            return;
        }

        state.Persist(new IncarnationTaken(state.Incarnations.Own) { Founding = founding });
        state.Emit(new Effect.FoundingStored(founding) { Absent = _survey.Absent });
        if (state.Role != Role.Follower && !state.Membership.DecidesLike(state.Configured))
        {
            roles.BecomeFollower(state.Term, NodeId.None, NodeId.None, "the stream exists with other members");
        }

        (_mayRelease, _mustAnnounce) = (true, true);
    }

    private bool Verify(RaftInput.Received received)
    {
        if (_verified.Count >= MaxPeers)
        {
            _verified.Clear();
        }

        _verified[received.From] = (received.Incarnation, received.Identity);
        if (_held.TryGetValue((received.From, false), out var held) && (held.Incarnation, held.Identity) != _verified[received.From])
        {
            // Its sender has changed since, so no answer will ever verify it.
            _held.Remove((received.From, false));
        }

        Conflicts.Resolve(received.From);
        _mayRelease = true;
        return true;
    }

    private bool Refuse(RaftInput.Received received, string evidence)
    {
        _verified.Remove(received.From);
        _held.Remove((received.From, false));
        Conflicts.Add(received.From, received.Identity, evidence);

        // The other side must find out too. Answers are never answered, so the exchange ends.
        introductions.Answer(received);
        if (IsRequest(received.Message))
        {
            introductions.Ask(received.From);
        }

        return false;
    }

    private void Hold(RaftInput.Received received)
    {
        if (_held.Count >= MaxPeers)
        {
            _held.Clear();
        }

        _held[(received.From, received.Message is Introduction)] = received;
    }

    private void Ask(IEnumerable<NodeId> peers)
    {
        foreach (NodeId peer in peers)
        {
            introductions.Ask(peer);
        }
    }
}
