namespace RaftActors.Protocol;

/// <summary>
/// The first filter of a member's incoming messages. It keeps apart histories of a stream that were founded separately: a message reaches
/// the protocol only when this member's founding record (the membership that its history began with) is durable, and the sender is known to
/// share that history. Otherwise the message waits while the two exchange an <see cref="Introduction"/>. See
/// docs/internals/state-checks.md, "Telling histories apart".
/// </summary>
/// <remarks>
/// The stream's identity alone cannot do this: it exists only after the first commit, and a member without one adopts its peers'.
/// </remarks>
internal sealed class FoundingGate(RaftState state, Introductions introductions, RoleTransitions roles, ElectionLogic election)
{
    /// <summary>
    /// The most entries in the table of verified peers (<see cref="_verified"/>), and in that of waiting messages (<see cref="_held"/>). A
    /// full table is emptied, so that unknown senders cannot use up memory.
    /// </summary>
    private const int MaxPeers = 256;

    /// <summary>
    /// Collects the answers of the configured nodes while this member's journal is empty, and decides whether it founds the stream (starts
    /// it with the configured members) or joins one that exists.
    /// </summary>
    private readonly FoundingSurvey _survey = new(state);

    /// <summary>
    /// The peers that are known to share this member's history, each with the incarnation ID and stream identity that it had then. A peer
    /// whose messages carry other values has to be verified again.
    /// </summary>
    private readonly Dictionary<NodeId, (ulong Incarnation, StreamIdentity Identity)> _verified = [];

    /// <summary>
    /// The messages that wait until the founding record is durable or their sender is verified. For each sender it has the latest
    /// introduction and the latest other message. That is enough, because the protocol repeats what it needs.
    /// </summary>
    private readonly Dictionary<(NodeId From, bool IsIntroduction), RaftInput.Received> _held = [];

    /// <summary>
    /// The founding record (the membership that this member's history began with) derived at recovery for a journal of an older release,
    /// which stored none; null if none is needed. <see cref="Begin"/> stores it.
    /// </summary>
    private Founding? _migratedFounding;

    /// <summary>
    /// True from when a new founding record (the membership that this member's history begins with) is written until it is durable and the
    /// peers have been told of it.
    /// </summary>
    private bool _mustAnnounce;

    /// <summary>
    /// True if the messages that wait at this gate are to be tried again at the end of a step. It is set when this member writes its
    /// founding record (the membership that its history begins with), or finds that a peer shares its history.
    /// </summary>
    private bool _mayReleaseHeld;

    /// <summary>
    /// The nodes that were found to hold a separately founded history of this stream. Their logs are unrelated to this member's, so their
    /// messages are refused, and the conflict is reported to the operator.
    /// </summary>
    public HistoryConflicts Conflicts { get; } = new(state);

    /// <summary>
    /// Explains to an operator what this empty member waits for before it founds the stream (starts it with the configured members). Null
    /// if it has already stored how its history began, or has no configured members because it is to join.
    /// </summary>
    public string? WhyNotFounded =>
        state.IsUnfounded && !state.Configured.Members.IsEmpty ? _survey.Files.WhyRefused ?? _survey.WhyWaiting : null;

    /// <summary>
    /// Checks the replayed journal against the configuration, and derives a founding record (the membership that the history began with) if
    /// an older release has stored none.
    /// </summary>
    /// <exception cref="ArgumentException">The journal contradicts the configuration.</exception>
    public void OnRecovered() => _migratedFounding = FoundingMigration.Check(state);

    /// <summary>
    /// Called when the member starts. Stores its incarnation ID (which identifies its journal), and its founding record (the membership
    /// that its history begins with) if that needs no other node's answer: after a migration, or if it is the only configured member.
    /// </summary>
    public void Begin()
    {
        Founding? founding = _migratedFounding ?? (state.IsUnfounded ? _survey.Conclude() : null);
        introductions.Begin(founding);
        if (founding is not null)
        {
            state.Emit(new Effect.FoundingStored(founding));
        }
    }

    /// <summary>
    /// At the start, introduces this member to the configured nodes that are not in its current membership. They may be about to found the
    /// stream a second time, or have done so, and should learn that it exists.
    /// </summary>
    public void Greet()
    {
        if (state.Founding is not null)
        {
            AskEach(state.Configured.Peers(state.Self).Where(id => state.Membership.Find(id) is null));
        }
    }

    /// <summary>
    /// Repeats the open questions when an election timer elapses, or an operator asks for an election (<paramref name="isUrged"/>). An
    /// empty member asks the configured nodes again, and founds the stream if enough of them agree. Members with a conflicting history are
    /// asked again too, since the conflict may have ended.
    /// </summary>
    public void OnElectionDue(bool isUrged = false)
    {
        if (state.IsUnfounded)
        {
            _survey.IsUrged |= isUrged;
            AskEach(state.Configured.Peers(state.Self));
            StoreFounding(_survey.Conclude());
        }

        AskEach(Conflicts.Nodes.Where(id => state.Membership.Find(id) is not null));
    }

    /// <summary>
    /// Runs after each step of the core. If a new founding record (the membership that this member's history begins with) is durable, or a
    /// peer was found to share that history, it passes the held messages to <paramref name="receive"/> again, introductions first. A new
    /// record is also announced to all peers, and may start the stream's first election.
    /// </summary>
    public void Continue(Action<RaftInput.Received> receive)
    {
        if (!_mayReleaseHeld || !introductions.MaySpeak)
        {
            return;
        }

        bool hasNewRecord = _mustAnnounce;
        _mayReleaseHeld = false;
        _mustAnnounce = false;
        if (hasNewRecord)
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
        bool campaignsAtOnce = _survey.IsUrged || isSoleVoter || state.Options.FirstLeader == state.Self;
        if (hasNewRecord && state.Term == Term.Zero && campaignsAtOnce)
        {
            election.OnCampaignRequested();
        }
    }

    /// <summary>
    /// Returns true if the message may go on to the protocol now. Otherwise the gate has dealt with it: held it until the sender is
    /// verified, used it to decide about the founding, or refused it as one of another history.
    /// </summary>
    public bool Admits(RaftInput.Received received)
    {
        if (!introductions.MaySpeak)
        {
            Hold(received);
            return false;
        }

        if (state.Founding is null)
        {
            HandleWhileUnfounded(received);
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
            if (received.Incarnation == 0)
            {
                return true;
            }

            Refuse(received, $"identity {received.Identity}; this one has {state.Identity}");
            return false;
        }

        return received.Message is Introduction introduction
            ? AdmitsIntroduction(received, introduction)
            : AdmitsProtocolMessage(received);
    }

    /// <summary>True for the messages of a leader or candidate, which could change this member's term, vote or log.</summary>
    private static bool IsRequest(PeerMessage message) => message is AppendEntries or InstallSnapshot or RequestVote or TimeoutNow;

    /// <summary>
    /// Decides whether a message other than an introduction may pass, by whether its sender is known to share this member's history. If
    /// that is not known yet, the message is usually held, and the sender is asked to introduce itself.
    /// </summary>
    private bool AdmitsProtocolMessage(RaftInput.Received received)
    {
        if (state.Identity.IsGiven && received.Identity == StreamIdentity.None)
        {
            // A peer that replies has already verified this member. A peer that wants to lead it must first accept its identity.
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

        if (IsKnownIncarnation(received))
        {
            MarkVerified(received);
            return true;
        }

        // Such a message is not processed, but tells one side of the recovery. It need not wait if the histories may be the same.
        bool mayShareHistory = !state.LogIdentity.IsAnotherThan(received.Identity) && !Conflicts.Has(received.From);
        bool mayPassUnverified = state.Identity.IsGiven || !state.Founding!.IsExact || received.Message is RecoveryNotice;
        if (received.Generation != state.Generation && mayShareHistory && mayPassUnverified)
        {
            return true;
        }

        Hold(received);
        introductions.Ask(received.From);
        return false;
    }

    /// <summary>
    /// True if the sender has this stream's identity and the incarnation ID (a random number that identifies its journal) that this member
    /// has stored for it. It then uses the same disk as before, so the histories need no comparison.
    /// </summary>
    private bool IsKnownIncarnation(RaftInput.Received received) =>
        received.Identity.IsGiven && received.Identity == state.LogIdentity
        && state.Incarnations.Find(received.From, state.Membership.JoinedAt(received.From))?.Incarnation == received.Incarnation;

    /// <summary>
    /// Compares the history that an introduction describes with this member's, and marks the sender as verified or as a conflict. Returns
    /// true if the introduction may be believed. An empty sender only gets an answer.
    /// </summary>
    private bool AdmitsIntroduction(RaftInput.Received received, Introduction peer)
    {
        if (peer.Membership is null)
        {
            // It only shows that the sender has another identity, and says nothing that could verify it.
            return false;
        }

        if (peer.Founding is null)
        {
            Conflicts.Resolve(received.From);
            introductions.Answer(received);
            return false;
        }

        HistoryComparison comparison = new(state, received, peer);
        if (!IsKnownIncarnation(received) && comparison.WhyApart() is { } evidence)
        {
            Refuse(received, evidence);
            return false;
        }

        if (received.Generation != state.Generation)
        {
            introductions.Answer(received);
        }

        // Nodes on new disks may yet found the stream again. They hear of their loss, but cannot lead a member that has a first entry.
        bool mayFoundAgain = !state.Identity.IsGiven && state.LogIdentity.IsGiven && !peer.LogIdentity.IsGiven && comparison.IsPeerReplaced;
        if (!mayFoundAgain)
        {
            MarkVerified(received);
        }

        return true;
    }

    /// <summary>
    /// Handles a message while this member has no founding record, and so does not know yet which membership its history begins with. What
    /// the message tells about its sender goes to the <see cref="FoundingSurvey"/>, and the record is stored if that decides whether this
    /// member founds or joins. Until then, an introduction is answered, and any other message is held while its sender is asked.
    /// </summary>
    private void HandleWhileUnfounded(RaftInput.Received received)
    {
        (NodeId from, PeerMessage message) = received;
        if (!state.Configured.Members.IsEmpty && state.Configured.Find(from) is null)
        {
            // A sender that is not listed may belong to the cluster that had this node's address before.
            return;
        }

        if (message is Introduction introduction && !state.Configured.Members.IsEmpty)
        {
            _survey.NoteVeto(from, introduction.VetoesFounding);
            NoteFile(from, introduction);
        }

        Founding? founding = message switch
        {
            Introduction { Membership: not null } peer when state.Configured.Members.IsEmpty =>
                _survey.HearAsJoiner(peer, _held.GetValueOrDefault((from, false))?.Message is AppendEntries or InstallSnapshot),
            Introduction { Membership: not null } peer => _survey.Hear(from, peer),
            RecoveryNotice notice when notice.Membership.Find(state.Self) is not null =>
                new(state.Self, StreamMembership.Empty, IsExact: false, Joins: true),
            _ => null,
        };
        if (founding is not null)
        {
            Hold(received);
            StoreFounding(founding);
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

    /// <summary>
    /// Passes what an empty founder says about its file to the comparison. Only answers count as consent there, so any other message makes
    /// this member ask. It does so before it answers, because the sender may stop listening to import as soon as it has that answer.
    /// </summary>
    private void NoteFile(NodeId from, Introduction peer)
    {
        if (peer is not { Membership: not null, Founding: null })
        {
            return;
        }

        bool isAnswer = introductions.IsAnswer(from, peer);
        if (_survey.Files.Hear(from, peer, isAnswer))
        {
            introductions.DropQuestion(from);
        }

        if (!isAnswer)
        {
            AskEach(_survey.Files.Unconfirmed);
        }
    }

    /// <summary>
    /// Writes the founding record (the membership that this member's history begins with) to the journal. It does nothing for null, which
    /// means that the other nodes' answers do not decide that yet. A candidate steps down if the record shows that the stream's voters are
    /// not the configured ones.
    /// </summary>
    private void StoreFounding(Founding? founding)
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

        _mayReleaseHeld = true;
        _mustAnnounce = true;
    }

    /// <summary>
    /// Records that the sender, with the incarnation ID and identity in this message, shares this member's history. Its conflict ends, and
    /// its held messages are tried again at the end of the step.
    /// </summary>
    private void MarkVerified(RaftInput.Received received)
    {
        if (_verified.Count >= MaxPeers)
        {
            _verified.Clear();
        }

        _verified[received.From] = (received.Incarnation, received.Identity);
        if (_held.TryGetValue((received.From, false), out var held) && (held.Incarnation, held.Identity) != _verified[received.From])
        {
            // The sender's incarnation or identity has changed since the held message, so no answer will ever verify that message.
            _held.Remove((received.From, false));
        }

        Conflicts.Resolve(received.From);
        _mayReleaseHeld = true;
    }

    /// <summary>
    /// Records that the sender holds another history of the stream, with the evidence for the operator, and drops its held message. A
    /// question or a request is answered with this member's introduction, so that the sender learns of the conflict too.
    /// </summary>
    private void Refuse(RaftInput.Received received, string evidence)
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
    }

    /// <summary>
    /// Keeps a message until it may be processed. It replaces the sender's earlier held message of the same kind (introduction or other).
    /// </summary>
    private void Hold(RaftInput.Received received)
    {
        if (_held.Count >= MaxPeers)
        {
            _held.Clear();
        }

        _held[(received.From, received.Message is Introduction)] = received;
    }

    /// <summary>
    /// Asks each of these nodes to introduce itself: to tell its membership and how its history began, so that the histories can be
    /// compared.
    /// </summary>
    private void AskEach(IEnumerable<NodeId> peers)
    {
        foreach (NodeId peer in peers)
        {
            introductions.Ask(peer);
        }
    }
}
