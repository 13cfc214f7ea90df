using RaftActors.Features.Messaging;

namespace RaftActors.Features.Jobs;

/// <summary>On the leader: grants each job to one of the members that have it, and to itself if it can.</summary>
/// <remarks>
/// Nothing of this is in the log. A grant lasts for one term, and the leader never takes it back: its holder gives it up when the run has
/// ended. A job starts at most once in a term, so that the term is a fencing token. To start it again, or to replace a holder that does not
/// answer, the leader ends its own term, and with it the holder's writes. A stream without jobs sends nothing.
/// </remarks>
internal sealed class JobPlacement : Feature
{
    /// <summary>How long a new leader waits for its own application to start, and for members that are heard but do not report.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(8);

    /// <summary>How long <see cref="MembersLeaving"/> holds, unless the membership is changing by then.</summary>
    private static readonly TimeSpan LeavingTimeout = TimeSpan.FromSeconds(10);

    private readonly FeatureContext _member;
    private readonly OwnJobs _own;
    private readonly FeatureTimer _timer;

    /// <summary>The latest report of each member in this term. A member of release 0.7.0 has an empty one.</summary>
    private readonly Dictionary<NodeId, JobReport> _reports = [];

    /// <summary>The members that may have restarted since their report, and are asked again.</summary>
    private readonly HashSet<NodeId> _outdated = [];

    private readonly Dictionary<string, Holder> _holders = new(StringComparer.Ordinal);

    /// <summary>The jobs that were granted in this term. No run of an earlier term may write after that.</summary>
    private readonly HashSet<string> _granted = new(StringComparer.Ordinal);

    /// <summary>The member that was told to start each job in this term. Extending an earlier run does not count.</summary>
    private readonly Dictionary<string, NodeId> _startedOn = new(StringComparer.Ordinal);

    /// <summary>The term that all other fields belong to; zero while this member does not lead.</summary>
    private Term _term;

    /// <summary>The latest earlier term in the log. A leader starts jobs only after a commit, so none has done that since.</summary>
    private Term _previousTerm;

    /// <summary>The latest term that this member has tried to end by a transfer.</summary>
    private Term _resignedIn;

    private TimeSpan _leadsSince;
    private TimeSpan _nextResignation;
    private (NodeId[] Members, TimeSpan Until) _leaving = ([], TimeSpan.Zero);

    /// <inheritdoc cref="JobOrders.Known"/>
    private (NodeId Member, string Job)[] _known = [];

    /// <summary>True while a job has no holder, so that an applied entry may be all that its grant waits for.</summary>
    private bool _hasUnplaced;

    public JobPlacement(FeatureContext member)
    {
        _member = member;
        _own = member.Get<OwnJobs>();
        _timer = new FeatureTimer(member, () => Review(repeatsOrders: true));
    }

    private IJobHost Host => _own.Host!;

    public override void Handle(IFeatureInput input)
    {
        if (input is RoleChanged or JobHostAttached && _own.Host is not null)
        {
            OnRoleChanged();
        }

        if (_term == Term.Zero)
        {
            return;
        }

        switch (input)
        {
            case ReplicaEnvelope { Message: JobReport report } envelope when envelope.IsToLeader(_member.Raft):
                OnReport(envelope.From, report);
                break;
            case ReplicaEnvelope { Message: JobsUnsupported } envelope when envelope.IsToLeader(_member.Raft):
                _reports[envelope.From] = new JobReport(0, 0, NeedsTerm: false, []);
                _outdated.Remove(envelope.From);
                Review();
                break;
            case PeerSeen seen when _reports.ContainsKey(seen.Peer):
                _outdated.Add(seen.Peer);
                SendOrders(seen.Peer);
                Review();
                break;
            case MembersLeaving leaving:
                _leaving = (leaving.Members, _member.Now + LeavingTimeout);
                Review();
                break;
            case PeerSeen or MembershipChanged:
            case EntriesApplied when _hasUnplaced:
                Review();
                break;
        }
    }

    private void OnRoleChanged()
    {
        Term term = _member.Leads ? _member.Raft.Term : Term.Zero;
        if (term == _term)
        {
            return;
        }

        _term = term;
        _previousTerm = FindPreviousTerm();
        _leadsSince = _member.Now;
        _leaving = ([], TimeSpan.Zero);
        _known = _own.Known;
        _hasUnplaced = false;
        _reports.Clear();
        _outdated.Clear();
        _holders.Clear();
        _granted.Clear();
        _startedOn.Clear();
        _timer.Cancel();
        Host.Publish([], null);
        Review(repeatsOrders: true);
    }

    /// <summary>A leader that has just been elected has appended few entries. If they are not found, no run is extended.</summary>
    private Term FindPreviousTerm()
    {
        const int MaxOwnEntries = 8;
        LogIndex index = _member.Raft.LastEntry.Index;
        for (int i = 0; i < MaxOwnEntries && index > LogIndex.Zero && _member.Raft.TermAt(index) == _term; i++)
        {
            index = index.Previous;
        }

        return index == LogIndex.Zero ? Term.Zero : _member.Raft.TermAt(index) ?? _term;
    }

    private void OnReport(NodeId from, JobReport report)
    {
        bool isOvertaken = _reports.TryGetValue(from, out JobReport? known)
            && known.Incarnation == report.Incarnation && known.Revision > report.Revision;
        if (!isOvertaken)
        {
            _reports[from] = report;
            _outdated.Remove(from);
            ExtendRuns(from, report);
        }

        Review(answered: from);
    }

    /// <summary>Lets the runs of the previous term finish, unless another run may have begun since they could last write.</summary>
    private void ExtendRuns(NodeId from, JobReport report)
    {
        foreach (JobState job in report.Jobs.Where(job => job.WritesIn != Term.Zero && job.WritesIn >= _previousTerm))
        {
            if (_granted.Add(job.Name))
            {
                _holders[job.Name] = new Holder(from, report.Incarnation, new JobGrant(job.Name, job.Ticket, default, IsRecalled: true));
            }
        }
    }

    /// <param name="repeatsOrders">True to send orders again to the members that have not carried them out.</param>
    /// <param name="answered">A member whose report has just arrived, and which waits for orders.</param>
    private void Review(bool repeatsOrders = false, NodeId answered = default)
    {
        if (_term == Term.Zero || (_reports.Count == 0 && _known.Length == 0))
        {
            return;
        }

        NodeId[] members = [.. _member.Peers.Others.Append(_member.Self).Order()];
        HashSet<NodeId> addressees = [.. UpdateKnown(members) ? members : [], answered];
        string[] jobs = Host.IsCatalog ? [] : [.. _known.Select(known => known.Job).Union(_holders.Keys, StringComparer.Ordinal)];
        foreach (string job in jobs)
        {
            addressees.Add(Place(job, members));
        }

        NodeId[] awaited = [.. members.Where(id => _known.Length > 0 && IsAwaited(id))];
        addressees.UnionWith(repeatsOrders ? awaited : []);
        foreach (NodeId id in addressees.Where(id => !id.IsNone).Order())
        {
            SendOrders(id);
        }

        string[] unplaced = [.. jobs.Where(job => !_holders.TryGetValue(job, out Holder? holder) || IsLost(holder))];
        _hasUnplaced = unplaced.Length > 0 && _member.Now - _leadsSince < StartTimeout;
        Host.Publish([.. _holders.Values.Where(holder => !IsLost(holder)).Select(holder => holder.Member)], Describe(unplaced));

        // Only a timer notices that the holder on another member has fallen silent.
        bool watches = unplaced.Length > 0 || _holders.Values.Any(holder => holder.Member != _member.Self);
        if (_hasUnplaced || awaited.Length > 0)
        {
            EnsureTimer(_member.Options.HeartbeatInterval);
        }
        else if (watches)
        {
            EnsureTimer(_member.Options.ElectionTimeoutMin / 2);
        }
    }

    private void EnsureTimer(TimeSpan delay)
    {
        if (!_timer.IsRunning)
        {
            _timer.Start(delay);
        }
    }

    /// <summary>A member that has not reported is taken to have what it had before. Returns true if anything has changed.</summary>
    private bool UpdateKnown(NodeId[] members)
    {
        (NodeId Member, string Job)[] before = _known;
        _known =
        [
            .. members.SelectMany(id => _reports.TryGetValue(id, out JobReport? report)
                ? NamesIn(report).Select(job => (Member: id, Job: job))
                : before.Where(known => known.Member == id)),
        ];
        return !_known.SequenceEqual(before);
    }

    private IEnumerable<string> NamesIn(JobReport report)
    {
        IEnumerable<string> names = report.Jobs.Select(job => job.Name);
        return Host.IsCatalog && report.Incarnation != 0 ? names.Append(JobOrders.NoOtherJob) : names;
    }

    /// <summary>Takes the next step for one job. Returns the member whose grants have changed, or none.</summary>
    private NodeId Place(string job, NodeId[] members)
    {
        if (_holders.TryGetValue(job, out Holder? holder) && HasGivenUp(holder))
        {
            _holders.Remove(job);
            holder = null;
        }

        NodeId candidate = ChooseCandidate(job, members);
        if (holder is null)
        {
            return candidate.IsNone || !MayStart(job, members) ? NodeId.None : Start(job, candidate);
        }

        if (IsLost(holder))
        {
            if (!candidate.IsNone)
            {
                Resign(job, holder.Member, candidate, hasEnded: false);
            }

            return NodeId.None;
        }

        bool isMisplaced = IsLeaving(holder.Member) || (candidate == _member.Self && holder.Member != _member.Self);
        if (!isMisplaced || holder.Grant.IsRecalled)
        {
            return NodeId.None;
        }

        _holders[job] = holder with { Grant = holder.Grant with { IsRecalled = true } };
        return holder.Member;
    }

    private NodeId ChooseCandidate(string job, NodeId[] members) => members
        .Where(id => StateOf(id, job) is { Phase: JobPhase.Waiting } && !_outdated.Contains(id) && !IsSilent(id) && !IsLeaving(id))
        .OrderBy(id => id != _member.Self)
        .FirstOrDefault();

    private bool MayStart(string job, NodeId[] members)
    {
        // A run that began now would be cancelled at once by the next term.
        if (!_member.Raft.IsReady || !_member.Raft.TransferTarget.IsNone || Host.IsShuttingDown)
        {
            return false;
        }

        // Even a run that may no longer write is waited for, because it may be in the middle of something outside the stream.
        if (members.Any(id => StateOf(id, job) is { HasRun: true } && !IsSilent(id)))
        {
            return false;
        }

        bool awaitsOwnStart = !_reports.ContainsKey(_member.Self) || StateOf(_member.Self, job) is { Phase: JobPhase.Starting };
        bool awaitsReport = _previousTerm != Term.Zero && members.Any(id => !_reports.ContainsKey(id) && MayStillReport(id));
        return !(awaitsOwnStart || awaitsReport) || _member.Now - _leadsSince >= StartTimeout;
    }

    private NodeId Start(string job, NodeId on)
    {
        if (!_startedOn.TryGetValue(job, out NodeId earlier))
        {
            return Grant(job, on);
        }

        // Another leader would interrupt the removal that the job has made way for.
        if (!_leaving.Members.Any(IsLeaving))
        {
            Resign(job, earlier, on, hasEnded: true);
        }

        return NodeId.None;
    }

    private NodeId Grant(string job, NodeId to)
    {
        JobGrant grant = new(job, StateOf(to, job)!.Ticket, _member.Raft.CommitIndex, IsRecalled: false);
        _holders[job] = new Holder(to, _reports[to].Incarnation, grant);
        _granted.Add(job);
        _startedOn[job] = to;
        return to;
    }

    /// <summary>Ends this term. That stops the writes of the holder, and gives its successor a higher fencing token.</summary>
    private void Resign(string job, NodeId holder, NodeId next, bool hasEnded)
    {
        if (_member.Now < _nextResignation || !_member.Raft.TransferTarget.IsNone)
        {
            return;
        }

        _nextResignation = _member.Now + _member.Options.LongestSilence;
        if (hasEnded)
        {
            JobLogLines.Moves(_member, job, holder);
        }
        else
        {
            JobLogLines.Resigns(_member, job, holder);
        }

        if (_member.Raft.HasSuccessor)
        {
            // The core might choose the holder, whose node may be stopping. But the next member may be unable to lead, so it is tried once.
            NodeId target = next != _member.Self && _member.Raft.Membership.IsVoter(next) && _resignedIn != _term ? next : NodeId.None;
            _resignedIn = _term;
            _member.Emit(new FeatureEffect.StepRaft(new RaftInput.TransferLeadership(0, target, _member.Options.ElectionTimeoutMax)));
        }
        else
        {
            _member.Emit(new FeatureEffect.StepRaft(new RaftInput.StepDown()));
            _member.Emit(new FeatureEffect.StepRaft(new RaftInput.Campaign()));
        }
    }

    private void SendOrders(NodeId to)
    {
        JobReport? report = _reports.GetValueOrDefault(to);
        JobGrant[] grants = [.. _holders.Values.Where(h => h.Member == to && h.Incarnation == report?.Incarnation).Select(h => h.Grant)];
        long revision = _outdated.Contains(to) ? 0 : report?.Revision ?? 0;
        _member.Peers.Send(to, new JobOrders(report?.Incarnation ?? 0, revision, grants, _known));
    }

    /// <summary>True for a member that is heard, and has not reported, or has not carried out one of its grants.</summary>
    private bool IsAwaited(NodeId id) => !IsSilent(id) && (!_reports.ContainsKey(id) || _outdated.Contains(id)
        || _holders.Values.Any(holder => holder.Member == id && TicketOf(holder) is { } state
            && (!state.HasRun || (holder.Grant.IsRecalled && state.Phase == JobPhase.Running))));

    /// <summary>True if the holder has ended its run, or has not begun one, and nothing of it can still be applied.</summary>
    private bool HasGivenUp(Holder holder) =>
        _reports[holder.Member] is { NeedsTerm: false } report && report.Incarnation == holder.Incarnation && TicketOf(holder) is null;

    /// <summary>For a holder that has not given up: true if it has restarted, is silent, or cannot vouch for a run that is over.</summary>
    private bool IsLost(Holder holder) =>
        TicketOf(holder) is null || IsSilent(holder.Member) || _member.Raft.Membership.Find(holder.Member) is null;

    /// <summary>The state of the granted ticket; null if its member no longer has it.</summary>
    private JobState? TicketOf(Holder holder) =>
        _reports[holder.Member].Incarnation == holder.Incarnation && StateOf(holder.Member, holder.Grant.Name) is { } state
            && state.Ticket == holder.Grant.Ticket ? state : null;

    private JobState? StateOf(NodeId id, string job) => _reports.GetValueOrDefault(id)?.Find(job);

    private bool IsLeaving(NodeId id) =>
        _leaving.Members.Contains(id) && _member.Raft.Membership.Find(id) is not null
        && (_member.Now < _leaving.Until || _member.Raft.IsChangingMembership);

    private bool IsSilent(NodeId id) => HasBeenSilent(id, _member.Options.LongestSilence);

    /// <summary>A dead member delays the jobs of every new term by this much, so it is shorter than the silence that ends a term.</summary>
    private bool MayStillReport(NodeId id) => !HasBeenSilent(id, _member.Options.ElectionTimeoutMax);

    /// <summary>Followers do not hear each other, so a new leader first gives everybody the time to answer.</summary>
    private bool HasBeenSilent(NodeId id, TimeSpan time) =>
        id != _member.Self && _member.Now - Host.HeardAt(id) >= time && _member.Now - _leadsSince >= _member.Options.ElectionTimeoutMin;

    private string? Describe(string[] unplaced) => unplaced.Length == 0 ? null : string.Join("; ", unplaced.Select(job =>
        $"{job} runs on no node: "
        + string.Join(", ", _known.Where(known => known.Job == job).Select(known => DescribeMember(known.Member, job))
            .DefaultIfEmpty("no member has it any more"))));

    private string DescribeMember(NodeId id, string job) => StateOf(id, job)?.Phase switch
    {
        _ when IsSilent(id) => $"node {id} has it and does not answer",
        JobPhase.Starting => $"node {id} has it and has not finished its start",
        JobPhase.Waiting => $"node {id} has it and waits",
        _ => $"node {id} has it, but is stopping, is behind, has failed, or has an earlier run that ignores its cancellation",
    };

    /// <summary>Who has a job in this term.</summary>
    private sealed record Holder(NodeId Member, long Incarnation, JobGrant Grant);
}
