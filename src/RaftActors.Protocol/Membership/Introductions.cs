using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// Keeps a member that lost its journal from taking part as if nothing had happened: it has forgotten its votes and what it acknowledged. Each member draws a number when it begins with an empty
/// journal, its incarnation, and says it with everything; the others remember the first one that they meet and refuse promises of any other, until the member is removed and added again.
/// </summary>
/// <remarks>
/// What is remembered belongs to one tenure of a member (<see cref="StreamMembership.JoinedAt"/>), so that a change of the membership that
/// is rolled back does not make anybody forget, and one that was slept through does not make anybody insist. In a first tenure nothing
/// older can arrive, so the first word counts. In a later one a message of the former tenure may still be on its way: then the member is
/// asked, and its answer counts.
/// </remarks>
internal sealed class Introductions
{
    private const int MaxHeld = 64;

    private readonly RaftState _state;
    private readonly LeaderReplication _leader;
    private readonly DiskHealing _healing;
    private readonly Dictionary<NodeId, (EntryId Joined, ulong Context, TimeSpan At)> _asked = [];
    private readonly Dictionary<NodeId, ulong> _told = [];
    private readonly Queue<RaftInput.Received> _held = new();
    private ulong _context;
    private bool _saysLost;

    public Introductions(RaftState state, LeaderReplication leader, DiskHealing healing)
    {
        _state = state;
        _leader = leader;
        _healing = healing;
        _context = new SeededRandom((state.Options.RandomSeed * 0x9E3779B97F4A7C15) ^ state.Self.Value).Next() | 1;
    }

    private enum Verdict
    {
        Admitted,
        Held,
        Refused,
    }

    private KnownIncarnations Known => _state.Incarnations;

    /// <summary>This member waits to be healed, and the leader may have met only its new disk.</summary>
    private bool ReportsLoss => _state.Options.HealsEmptyDisks && _state.Loss.IsRefused;

    /// <summary>The member starts: without an incarnation it takes one.</summary>
    /// <param name="founding">A founding record to store with it; null for none.</param>
    public void Begin(Founding? founding)
    {
        if (Known.Own == 0 && _state.Options.Incarnation != 0)
        {
            bool isOfOldJournal = _state.Log.Last != EntryId.Zero;
            _state.Persist(new IncarnationTaken(_state.Options.Incarnation) { Founding = founding });
            if (isOfOldJournal)
            {
                // A journal from before incarnations lost nothing.
                _state.Persist(new MemberMet(_state.Self, _state.Membership.JoinedAt(_state.Self), _state.Options.Incarnation));
            }
        }
        else if (founding is not null)
        {
            _state.Persist(new IncarnationTaken(Known.Own) { Founding = founding });
        }
    }

    /// <summary>True when this member may speak: nobody may hear of an incarnation that a crash could take back.</summary>
    public bool MaySpeak => Known.OwnMark <= _state.Outbox.Durable;

    /// <summary>Looks who speaks.</summary>
    /// <returns>True when the message may be looked at now.</returns>
    public bool Admits(RaftInput.Received received)
    {
        Verdict verdict = Judge(received);
        if (verdict == Verdict.Held && _held.Count < MaxHeld)
        {
            _held.Enqueue(received);
        }

        return verdict == Verdict.Admitted;
    }

    /// <summary>The disk has confirmed something: what waited for that is judged again.</summary>
    /// <param name="handle">Gets what may be looked at now.</param>
    public void Release(Action<RaftInput.Received> handle)
    {
        for (int i = _held.Count; i > 0; i--)
        {
            RaftInput.Received received = _held.Dequeue();
            if (Admits(received))
            {
                handle(received);
            }
        }
    }

    /// <summary>A member introduces itself and others.</summary>
    public void OnIntroduction(RaftInput.Received received, Introduction message)
    {
        NodeId from = received.From;
        StreamMembership membership = _state.Membership;
        if (received.Incarnation != 0 && !message.Asks && membership.Find(from) is not null
            && _asked.TryGetValue(from, out (EntryId Joined, ulong Context, TimeSpan At) asked)
            && asked.Context == message.Context && asked.Joined == membership.JoinedAt(from))
        {
            _asked.Remove(from);
            Meet(from, asked.Joined, received.Incarnation);
            if (asked.Joined != EntryId.Zero)
            {
                // It wants to know from which entry on it belongs to the stream.
                Say(from, 0, asks: false);
            }
        }

        foreach (MemberMet met in message.Known)
        {
            if (met.Member == _state.Self && Known.Own != 0 && met.Incarnation == Known.Own)
            {
                if (Known.OwnTenure is not { } tenure || met.Joined.IsBehind(tenure))
                {
                    _state.Persist(met);
                }

                continue;
            }

            if (met.Member != _state.Self && membership.Find(met.Member) is not null && membership.JoinedAt(met.Member) == met.Joined)
            {
                Meet(met.Member, met.Joined, met.Incarnation);
                CorrectIfReportedLost(received, met);
            }
            else if (met.Member == _state.Self && Known.Own != 0)
            {
                HearOfLoss(from, met);
            }
        }

        Answer(received);
    }

    /// <summary>Answers an introduction that asks for it, without believing anything that it says.</summary>
    public void Answer(RaftInput.Received received)
    {
        if (received.Message is Introduction { Asks: true } question)
        {
            Say(received.From, question.Context, asks: false);
        }
    }

    /// <summary>This member has news, so it does not wait for the answers to its earlier questions.</summary>
    public void AskAllAgain()
    {
        _asked.Clear();
        foreach (NodeId peer in _state.Membership.Peers(_state.Self).Union(_state.Configured.Peers(_state.Self)))
        {
            Ask(peer);
        }
    }

    /// <summary>Now and then: asks those that are not known yet, so that everybody is before it matters.</summary>
    public void AskStrangers()
    {
        if (Known.Own == 0 || !MaySpeak)
        {
            return;
        }

        foreach (NodeId peer in _state.Membership.Peers(_state.Self))
        {
            if (Known.Find(peer, _state.Membership.JoinedAt(peer)) is null || WaitsForItsTenure || WaitsForItsStream)
            {
                Ask(peer);
            }
        }
    }

    /// <summary>
    /// The entry that gives a vote to a member that joined says in which incarnation it was met. So it learns its tenure from its own log
    /// too, also when those who could tell it have left the stream.
    /// </summary>
    public void ReadOwnTenure()
    {
        if (Known.Own != 0 && WaitsForItsTenure && _state.Membership.TenureOf(_state.Self) is var tenure && tenure.Incarnation == Known.Own)
        {
            _state.Persist(new MemberMet(_state.Self, tenure.Joined, Known.Own));
        }
    }

    /// <summary>A member that joined has to be told from which entry on it belongs to the stream, and what was said once may be lost.</summary>
    private bool WaitsForItsTenure => Known.OwnTenure is null && _state.Options.Membership.Members.IsEmpty;

    /// <summary>A leader that is not known yet is heard when a member that is known has told the identity of the stream.</summary>
    private bool WaitsForItsStream => _state.Options.Identifies && !_state.Identity.IsGiven && _state.Leader.IsNone;

    private Verdict Judge(RaftInput.Received received)
    {
        NodeId from = received.From;
        StreamMembership membership = _state.Membership;
        if (_state.Loss.Applies && Known.OwnTenure is null && received.Incarnation != 0
            && received.Message is InstallSnapshot or AppendEntries { Batches.Count: > 0 })
        {
            // The log stays empty until the new tenure is stored. After a restart, only that record keeps this member from campaigning
            // with the first part of the log, in which it is still a voter.
            Ask(from);
            return Verdict.Refused;
        }

        if (ReportsLoss && received.Incarnation != 0 && received.Message is AppendEntries)
        {
            // The question carries the report.
            Ask(from);
        }

        if (received.Incarnation == 0 || received.Message is Introduction || membership.Find(from) is null)
        {
            return Verdict.Admitted;
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.LostJournalsCount)
        {
            return Verdict.Admitted;
        }

#endif
        EntryId joined = membership.JoinedAt(from);
        bool isPromise = received.Message is RequestVoteReply or AppendEntriesReply or InstallSnapshotReply;
        if (Known.Find(from, joined) is not { } known)
        {
            if (joined != EntryId.Zero)
            {
                Ask(from);
                return isPromise ? Verdict.Held : Verdict.Admitted;
            }

            Meet(from, joined, received.Incarnation);
            known = (received.Incarnation, _state.LastMark);
        }

        if (known.Incarnation == received.Incarnation)
        {
            if (_state.Leadership?.Find(from) is { IsAnotherIncarnation: true } back)
            {
                (back.IsAnotherIncarnation, back.OtherDisk) = (false, null);
            }

            return isPromise && known.Mark > _state.Outbox.Durable ? Verdict.Held : Verdict.Admitted;
        }

        // Who leads was elected by others: this member may have slept through its return. The same for a candidate whose log knows of a
        // later tenure than this one's.
        bool mayBeBack = received.Message switch
        {
            RequestVote request => request.Joined.Index > joined.Index,
            ReadIndexRequest => false,
            _ => !isPromise,
        };
        if (!mayBeBack)
        {
            Refuse(received, known.Incarnation);
        }

        return mayBeBack ? Verdict.Admitted : Verdict.Refused;
    }

    private void Meet(NodeId member, EntryId joined, ulong incarnation)
    {
        if (incarnation != 0 && Known.Find(member, joined) is null)
        {
            // The membership knows better than the first answer, which may come from a disk that was replaced.
            ulong recorded = _state.Membership.TenureOf(member).Incarnation;
            _state.Persist(new MemberMet(member, joined, recorded != 0 ? recorded : incarnation));
        }
    }

    /// <summary>
    /// A founder reports that others know it by another disk than this leader does. The leader adopts their record, so that it refuses the
    /// present disk too, and heals it. Nobody can tell which disk came first, so members that do not heal keep their record.
    /// </summary>
    private void CorrectIfReportedLost(RaftInput.Received received, MemberMet former)
    {
        if (_state.Leadership is { } leadership && _state.Options.HealsEmptyDisks
            && former.Member == received.From && former.Joined == EntryId.Zero && former.Incarnation != received.Incarnation
            && Known.Find(former.Member, former.Joined)?.Incarnation == received.Incarnation)
        {
            _state.Persist(former);
            _leader.Quiescence.OnActivity(leadership);
        }
    }

    private void Refuse(RaftInput.Received received, ulong known)
    {
        (NodeId from, ulong met) = (received.From, received.Incarnation);
        if (_state.Leadership?.Find(from) is { } peer)
        {
            _leader.StopReplicating(peer);
            _healing.OnRefused(peer, received);
        }

        if (_told.GetValueOrDefault(from) != met)
        {
            _told[from] = met;
            _state.Emit(new Effect.IncarnationRefused(from, known, met));
        }

        Say(from, 0, asks: false);
    }

    private void HearOfLoss(NodeId by, MemberMet known)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.LostJournalsCount)
        {
            return;
        }

#endif
        _state.Loss.Hear(known);
        if (!_saysLost && _state.Loss.IsRefused)
        {
            _saysLost = true;
            _state.Emit(new Effect.JournalWasLost(by, known.Incarnation));
            if (ReportsLoss && !_state.Leader.IsNone && _state.Leader != _state.Self)
            {
                // The leader of an idle stream sends no heartbeats, so it is told of the loss at once.
                Say(_state.Leader, 0, asks: false);
            }
        }
    }

    /// <summary>Asks a node to introduce itself, at most once in a heartbeat interval.</summary>
    public void Ask(NodeId peer)
    {
        if (_asked.Count >= MaxHeld + _state.Membership.Members.Length)
        {
            // Nodes that are no members are asked too, and nothing else removes them.
            _asked.Clear();
        }

        EntryId joined = _state.Membership.JoinedAt(peer);
        bool isOpen = _asked.TryGetValue(peer, out (EntryId Joined, ulong Context, TimeSpan At) asked) && asked.Joined == joined;
        if (isOpen && _state.Now - asked.At < _state.Options.HeartbeatInterval)
        {
            return;
        }

        ulong context = isOpen ? asked.Context : ++_context;
        _asked[peer] = (joined, context, _state.Now);
        Say(peer, context, asks: true);
    }

    private void Say(NodeId to, ulong context, bool asks)
    {
        StreamMembership membership = _state.Membership;
        ImmutableArray<MemberMet>.Builder known = ImmutableArray.CreateBuilder<MemberMet>();
        foreach (NodeId peer in membership.Peers(_state.Self))
        {
            EntryId joined = membership.JoinedAt(peer);
            if (Known.Find(peer, joined) is { } one)
            {
                known.Add(new MemberMet(peer, joined, one.Incarnation));
            }
        }

        if (ReportsLoss)
        {
            known.Add(_state.Loss.Former!);
        }

        Introduction introduction = new(_state.Term, context, asks, known.ToImmutable());
        if (_state.Options.StoresFounding)
        {
            introduction = introduction with { Membership = membership, Founding = _state.Founding, LogIdentity = _state.LogIdentity };
        }

        if (_state.IsUnfounded && _state.Options.VetoesFounding)
        {
            // Releases up to 0.6.0 ignore the veto. Without a list, they at least do not count this node as a founder.
            introduction = introduction with { Membership = StreamMembership.Empty, VetoesFounding = true };
        }

        _state.Send(to, introduction);
    }
}
