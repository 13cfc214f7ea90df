using RaftActors.Features.Messaging;

namespace RaftActors.Features.Comparison;

/// <summary>The leader collects the members' state hashes at one index, and tells each member the verdict.</summary>
/// <remarks>
/// The index is the end of the leader's log, and the poll travels ahead of any later entry, so no member has passed it. This needs no log
/// entry and does not wake a quiesced stream.
/// </remarks>
internal sealed class StateComparison : Feature
{
    // Hashing may take one part in this many of the time, whether commands wait for it or not.
    public const int CostFactor = 200;

    // Without new entries a state changes only by mistake, for example in a query, so it is compared less often.
    private const int IdleFactor = 30;
    private const int MaxAttempts = 3;

    private readonly FeatureContext _member;
    private readonly FeatureTimer _next;
    private readonly List<Round> _rounds = [];
    private readonly HashSet<NodeId> _suspects = [];
    private readonly HashSet<NodeId> _waiting = [];
    private NodeId _askedBy;
    private TimeSpan _lastAt;
    private TimeSpan _cost;
    private int _attemptsLeft;
    private bool _hasLoggedBuilds;

    public StateComparison(FeatureContext member) => (_member, _lastAt, _next) = (member, member.Now, new FeatureTimer(member, OnDue));

    private TimeSpan Interval => _member.Options.StateCheckInterval;

    private bool IsOn => _member.Leads && _member.Machine.IsComparable && Interval > TimeSpan.Zero;

    /// <summary>Writes wait for a comparison that finds a majority, so the stream does not count as idle.</summary>
    private bool IsDisputed => _member.Get<OwnVerdicts>().LacksMajority;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                OnRoleChanged();
                break;
            case PeerSeen seen when _member.Leads:
                OnPeerSeen(seen.Peer);
                break;
            case ReplicaEnvelope { Message: HashPoll poll } envelope when envelope.IsFromLeader(_member.Raft):
                _askedBy = envelope.From;
                _member.AskMachine(new HashAt(poll.Index));
                break;
            case StateHashed when !_member.Machine.IsComparable:
                break;
            case StateHashed hashed when _member.Leads && !_rounds.Exists(r => r.Index == hashed.Report.Index):
                // The previous leader has asked for it. Its cost counts all the same.
                (_lastAt, _cost) = (_member.Now, hashed.Report.Cost);
                break;
            case StateHashed hashed when _member.Leads:
                OnReport(_member.Self, Own(hashed));
                break;
            case StateHashed hashed:
                // Followers keep the schedule too, for when they lead.
                (_lastAt, _cost) = (_member.Now, hashed.Report.Cost);
                _member.Peers.Send(_askedBy, Own(hashed));
                break;
            case ReplicaEnvelope { Message: HashReport { Index.Value: 0 } } envelope when envelope.IsToLeader(_member.Raft):
                OnRequest(envelope.From);
                break;
            case ReplicaEnvelope { Message: HashReport report } envelope when envelope.IsToLeader(_member.Raft):
                OnReport(envelope.From, report);
                break;
        }
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private HashReport Own(StateHashed hashed) => hashed.Report with
    {
        IsInDoubt = _member.Get<OwnVerdicts>().Doubts(hashed.Report),
        Yields = _member.Get<OwnVerdicts>().Yields,
        Source = _member.Get<ReplayCheck>().HasCodeChanged || _member.Get<OwnVerdicts>().HasDiverged ? 0 : hashed.Report.Source,
        Checkpoint = null,
    };

    /// <summary>The member is not ready without a verdict, so it must not wait for the next regular round.</summary>
    private void OnRequest(NodeId from)
    {
        if (!IsOn)
        {
            return;
        }

        if (_rounds is [.., var last] && last.Poll.Reports.ContainsKey(from) && last.Poll.Age >= _member.Options.ElectionTimeoutMin)
        {
            Judge(last, isFinal: true);
        }

        _waiting.Add(from);
        if (_member.Peers.HasAnswered(from))
        {
            Begin();
        }
    }

    private void OnRoleChanged()
    {
        _rounds.Clear();
        _waiting.Clear();
        if (IsOn)
        {
            // Counted from the previous leader's comparison, so that frequent elections do not postpone it forever.
            _next.Start(Max(_lastAt + Interval - _member.Now, _member.Options.ElectionTimeoutMin));
        }
    }

    /// <summary>A member that has restarted may have loaded another state than it had.</summary>
    private void OnPeerSeen(NodeId peer)
    {
        _attemptsLeft = MaxAttempts;
        if ((_suspects.Remove(peer) || _waiting.Contains(peer) || _waiting.Contains(_member.Self) || IsDisputed) && IsOn)
        {
            Begin();
        }
    }

    private void OnDue()
    {
        if (!IsOn)
        {
            return;
        }

        _next.Start(Interval);
        Round? last = _rounds.LastOrDefault();
        if (last is not null)
        {
            Judge(last, isFinal: true);
        }

        if (last?.Index != _member.Raft.LastEntry.Index || IsDisputed)
        {
            _attemptsLeft = MaxAttempts;
        }

        TimeSpan since = _member.Now - _lastAt;
        if (since >= _cost * CostFactor && (_attemptsLeft > 0 || since >= Interval * IdleFactor))
        {
            Begin();
        }
    }

    private void Begin()
    {
        NodeId[] asked = [.. _member.Peers.WithState.Where(_member.Peers.HasAnswered)];
        if (asked.Length < 2)
        {
            return;
        }

        Round round = new(_member.Raft.LastEntry.Index, new(_member, () => asked, id => id != _member.Self));
        _lastAt = _member.Now;
        _attemptsLeft = Math.Max(0, _attemptsLeft - 1);
        _rounds.RemoveAll(r => r.Index == round.Index);
        _rounds.Add(round);
        if (_rounds.Count > HashPoll.MaxOpenRounds)
        {
            _rounds.RemoveAt(0);
        }

        // Directly, because a message to this node could be overtaken by later entries.
        _member.AskMachine(new HashAt(round.Index));
        _member.Get<ReplayCheck>().OnPolled(round.Index);
        round.Poll.Begin(round.Index.Value, new HashPoll(round.Index));
        round.Poll.AskAll();
    }

    private void OnReport(NodeId from, HashReport report)
    {
        if (_rounds.Find(r => r.Index == report.Index) is { } round && round.Poll.Take(from, report.Index.Value, report))
        {
            // The fastest member reports first, so the cost falls no sooner than this member has its own.
            TimeSpan highest = round.Poll.Reports.Values.Max(r => r.Cost);
            _cost = round.Poll.Reports.ContainsKey(_member.Self) ? highest : Max(_cost, highest);
            Judge(round, isFinal: round.Poll.IsComplete);
        }
    }

    private void Judge(Round round, bool isFinal)
    {
        IReadOnlyDictionary<NodeId, HashReport> reports = round.Poll.Reports;
        NodeId[] voters = [.. _member.Peers.WithState.Where(_member.Raft.Membership.IsVoter)];
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.LeadersStateIsAlwaysRight)
        {
            voters = [_member.Self];
        }

#endif
        foreach ((NodeId id, HashReport report) in reports)
        {
            Agreement agreement = HashJudge.Judge(id, reports, voters, isFinal) ?? Agreement.Unknown;
            if ((isFinal || agreement != Agreement.Unknown) && round.Told.Add((id, agreement)))
            {
                bool isWrong = agreement is Agreement.Diverged or Agreement.Disputed or Agreement.NotRepeatable;
                _ = isWrong ? _suspects.Add(id) : agreement == Agreement.Agrees && _suspects.Remove(id);
                _waiting.Remove(id);
                string text = isWrong ? round.Hashes : agreement == Agreement.Unknown ? WhyUnknown(id, reports, voters) : string.Empty;
                _member.Peers.Send(id, new HashVerdict(round.Index, report.Hash, agreement, text)
                {
                    Cost = _cost,
                    HasMixedSqlite = isWrong && round.HasMixedSqlite,
                });
            }
        }

        if (round.HasEnded || !round.Poll.IsComplete)
        {
            return;
        }

        round.HasEnded = true;
        if (!reports.Values.DistinctBy(r => r.Hash).Skip(1).Any())
        {
            // A member that has answered the leader since the round began is still to be compared.
            bool hasAll = _member.Peers.WithState.Where(_member.Peers.HasAnswered).All(reports.ContainsKey);
            (_attemptsLeft, _hasLoggedBuilds) = (hasAll ? 0 : MaxAttempts, false);
        }
        else if (round.Told.Any(told => told.Item2 == Agreement.Unknown) && !_hasLoggedBuilds)
        {
            _hasLoggedBuilds = true;
            ComparisonLogLines.BasesDiffer(_member, round.Index, round.Hashes);
        }
    }

    /// <summary>Empty for a learner that is an application of its own.</summary>
    private static string WhyUnknown(NodeId member, IReadOnlyDictionary<NodeId, HashReport> reports, NodeId[] voters)
    {
        HashReport own = reports[member];
        NodeId[] others = [.. voters.Where(id => reports.TryGetValue(id, out HashReport? report) && !report.IsComparableWith(own))];
        return !voters.Contains(member) && others.Any(id => reports[id].Class != own.Class) ? string.Empty
            : others.Length > 0
                ? $"member {string.Join(" and ", others)} hashes its state in another way. Give all members the same state machine class, "
                    + "StateHash, Save, types, history-revision and release of RaftActors, and do not mix Debug and Release builds"
            : "too few voters report a hash that counts. Look at the status of member "
                + string.Join(" and ", voters.Where(id => reports.GetValueOrDefault(id) is not { IsInDoubt: false }));
    }

    private sealed record Round(LogIndex Index, MemberPoll<HashReport> Poll)
    {
        public HashSet<(NodeId, Agreement)> Told { get; } = [];

        public bool HasEnded { get; set; }

        public string Hashes => string.Join(", ", Poll.Reports.Select(r => $"member {r.Key} has {r.Value.Hash:x16}{SqliteOf(r.Value)}"));

        /// <summary>
        /// False if a member names no version. Nothing is known about the cause then, so no state may replace another without an operator.
        /// </summary>
        public bool HasMixedSqlite => Poll.Reports.Values.All(static report => report.SqliteVersions.Length > 0)
            && Poll.Reports.Values.SelectMany(VersionsOf).Distinct().Skip(1).Any();

        private static string[] VersionsOf(HashReport report) => report.SqliteVersions.Split(' ', StringSplitOptions.RemoveEmptyEntries);

        /// <summary>Names the member's SQLite if there were different ones, which is then the likely cause.</summary>
        private string SqliteOf(HashReport report) =>
            HasMixedSqlite && VersionsOf(report) is [_, ..] versions ? $" with SQLite {string.Join(" after ", versions)}" : string.Empty;
    }
}
