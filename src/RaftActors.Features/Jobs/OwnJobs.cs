using RaftActors.Features.Messaging;

namespace RaftActors.Features.Jobs;

/// <summary>
/// On every member: reports its jobs to the leader's <see cref="JobPlacement"/>, starts those that are granted, and ends their runs.
/// </summary>
/// <remarks>
/// A run is cancelled when the term of its start is over. It writes only in a term whose leader has granted that, and the leader's core
/// checks the term of each write. So a run that misses a change of leader can write nothing, whatever its own member believes.
/// </remarks>
internal sealed class OwnJobs : Feature
{
    /// <summary>How long a granted job waits for this member's state machine, before the member leaves it to the others.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(10);

    private readonly FeatureContext _member;
    private readonly FeatureTimer _timer;
    private readonly Dictionary<string, Slot> _slots = new(StringComparer.Ordinal);

    /// <summary>The latest report. It is replaced, with a higher revision, whenever its content changes.</summary>
    private JobReport _report = new(0, 0, NeedsTerm: false, []);

    /// <summary>The term whose leader has the latest report; zero if none has.</summary>
    private Term _reportedIn;

    /// <summary>The latest term in which a run has ended with a write that may still be applied.</summary>
    private Term _spoiledIn;

    /// <summary>The latest term in which this member has given up a grant.</summary>
    private Term _gaveUpIn;

    /// <summary>When the term or the leader last changed.</summary>
    private TimeSpan _leaderSince;

    /// <summary>The entry that this member has failed to apply in time for a grant. Until it has, it takes no job.</summary>
    private LogIndex _missed;

    /// <summary>What <see cref="CanRunJobs"/> was at the last review.</summary>
    private bool _couldRunJobs;

    public OwnJobs(FeatureContext member)
    {
        _member = member;
        _timer = new FeatureTimer(member, () => Review(mustReport: _reportedIn != Term));
    }

    /// <summary>Null where nothing runs jobs, as in a simulation of the cores.</summary>
    public IJobHost? Host { get; private set; }

    /// <inheritdoc cref="JobOrders.Known"/>
    public (NodeId Member, string Job)[] Known { get; private set; } = [];

    /// <summary>
    /// True until another member that leads knows that this one has given up its jobs. A stop would lose that report, and the leader would
    /// start no successor before it takes this member for dead.
    /// </summary>
    public bool DelaysStop => HasLeader && !_member.Leads && _gaveUpIn == Term && _reportedIn != Term;

    private Term Term => _member.Raft.Term;

    private bool HasLeader => !_member.Raft.Leader.IsNone;

    private bool IsBehind => _member.Raft.AppliedIndex < _missed;

    private bool CanRunJobs => _member.Failure is null && !Host!.IsShuttingDown && !IsBehind
        && _member.Raft.Membership.Find(_member.Self) is { Kind: not MemberKind.LogOnly };

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case JobHostAttached attached:
                Host = attached.Host;
                _report = new JobReport(Host.Incarnation, 1, NeedsTerm: false, []);
                Review();
                break;
            case RoleChanged:
                _leaderSince = _member.Now;
                _reportedIn = Term.Zero;
                Review(mustReport: _slots.Count > 0);
                break;
            case ReplicaEnvelope { Message: JobOrders orders } envelope when Host is not null && envelope.IsFromLeader(_member.Raft):
                OnOrders(orders);
                break;
            case ReplicaEnvelope { Message: JobsUnsupported } envelope when envelope.IsFromLeader(_member.Raft):
                OnLeaderOfEarlierRelease();
                break;
            case EntriesApplied when !_timer.IsRunning:
                // Only a grant waits for entries, and the timer runs while one does.
                break;
            case JobsChanged:
                Review();
                break;
            case not null when _slots.Count > 0 && (_timer.IsRunning || CanRunJobs != _couldRunJobs):
                // Any other input matters only while something is awaited, or if the member has become unable or able to run jobs. The
                // beginning of a shutdown has no input of its own.
                Review();
                break;
        }
    }

    private void OnOrders(JobOrders orders)
    {
        Known = orders.Known;
        Host!.Publish(Known);
        bool isForThisMember = orders.Incarnation == _report.Incarnation;
        if (isForThisMember)
        {
            foreach ((string job, Slot slot) in _slots)
            {
                Obey(slot, Array.Find(orders.Grants, grant => grant.Name == job && grant.Ticket == slot.Ticket));
            }
        }

        bool isCurrent = isForThisMember && orders.Revision == _report.Revision;
        if (isCurrent)
        {
            _reportedIn = Term;
        }

        Review(mustReport: !isCurrent);
    }

    /// <summary>The leader decides about a run of an earlier term with its first report, so orders without a grant are a refusal.</summary>
    private void Obey(Slot slot, JobGrant? grant)
    {
        if (grant is not null)
        {
            slot.StartBy = IsGranted(slot) ? slot.StartBy : _member.Now + CatchUpTimeout;
            slot.Grant = grant;
            slot.GrantedIn = Term;
            slot.Run?.Extend(Term);
        }
        else if (slot.Run is { } run && run.WritesIn != Term)
        {
            run.Revoke();
        }
    }

    /// <summary>Such a leader waits for no cancelled run. Refusing that run's last writes would only have more work repeated.</summary>
    private void OnLeaderOfEarlierRelease()
    {
        foreach (Slot slot in _slots.Values)
        {
            slot.Run?.Extend(Term);
        }

        _reportedIn = Term;
        Review();
    }

    private void Review(bool mustReport = false)
    {
        if (Host is null)
        {
            return;
        }

        _couldRunJobs = CanRunJobs;
        JobState[] jobs = [.. Host.Offers.Select(Advance)];
        bool needsTerm = _spoiledIn == Term && Term != Term.Zero;
        bool hasChanged = needsTerm != _report.NeedsTerm || !jobs.SequenceEqual(_report.Jobs);
        if (hasChanged)
        {
            _report = new JobReport(Host.Incarnation, _report.Revision + 1, needsTerm, jobs);
            _reportedIn = Term.Zero;
        }

        if ((hasChanged || mustReport) && HasLeader)
        {
            _member.Peers.Send(_member.Raft.Leader, _report);
        }

        bool awaitsLeader = jobs.Length > 0 && HasLeader && _reportedIn != Term;
        if (!awaitsLeader && !IsBehind && !_slots.Values.Any(slot => slot.Run is null ? IsGranted(slot) : slot.StopBy is not null))
        {
            _timer.Cancel();
        }
        else if (!_timer.IsRunning)
        {
            _timer.Start(_member.Options.HeartbeatInterval);
        }
    }

    /// <summary>Takes one job as far as it can go now, and returns its state.</summary>
    private JobState Advance(JobOffer offer)
    {
        if (!_slots.TryGetValue(offer.Name, out Slot? slot))
        {
            _slots[offer.Name] = slot = new Slot();
        }

        if (slot.Run is null && IsGranted(slot) && _member.Now >= slot.StartBy)
        {
            _missed = slot.Grant!.After;
        }

        JobPhase phase = CanRunJobs ? offer.Phase : JobPhase.Unavailable;
        if (slot.Run is { } running)
        {
            if (phase != JobPhase.Waiting || !HasLeader || slot.StartedIn != Term || slot.Grant is { IsRecalled: true })
            {
                Cancel(slot, running, offer.StopTimeout);
            }

            if (slot.StopBy is { } stopBy && TryEnd(slot, running, stopBy))
            {
                // A run that is abandoned makes its job unavailable here, which the offer does not show yet.
                phase = running.HasReturned ? phase : JobPhase.Unavailable;
                slot = Renew(offer.Name, slot);
            }
        }
        else if (slot.IsWaiting && (phase != JobPhase.Waiting || (IsGranted(slot) && slot.Grant!.IsRecalled)))
        {
            slot = Renew(offer.Name, slot);
        }
        else if (slot.IsWaiting && IsGranted(slot) && HasLeader && _member.Raft.AppliedIndex >= slot.Grant!.After)
        {
            slot.StartedIn = Term;
            slot.Run = Host!.Start(offer.Name, Term);
        }

        if (slot.Run is { } run)
        {
            return new JobState(offer.Name, slot.Ticket, slot.StopBy is null ? JobPhase.Running : JobPhase.Finishing, run.WritesIn);
        }

        slot.IsWaiting = phase == JobPhase.Waiting;
        return new JobState(offer.Name, slot.Ticket, phase, Term.Zero);
    }

    private bool IsGranted(Slot slot) => slot.Grant is not null && slot.GrantedIn == Term;

    private Slot Renew(string job, Slot slot)
    {
        _gaveUpIn = IsGranted(slot) ? Term : _gaveUpIn;
        return _slots[job] = new Slot { Ticket = slot.Ticket + 1 };
    }

    private void Cancel(Slot slot, IJobRun run, TimeSpan timeout)
    {
        if (slot.StopBy is null)
        {
            slot.StopBy = _member.Now + timeout;
            run.Cancel();
        }
    }

    /// <summary>Ends a cancelled run when it has returned or its time is up. Until then, the leader starts no successor.</summary>
    private bool TryEnd(Slot slot, IJobRun run, TimeSpan stopBy)
    {
        // All writes of this member wait behind one that waits for its grant, so a silent leader is not waited for long.
        bool isUnanswered = HasLeader && run.WritesIn != Term && _member.Now - _leaderSince > _member.Options.LongestSilence;
        bool isOverdue = _member.Now >= stopBy || Host!.IsStopping;
        if (isUnanswered || isOverdue)
        {
            run.Revoke();
        }

        // The run may have left tasks behind. Whether those may still write is known only when a leader has decided about it.
        bool isDecided = run.WritesIn == Term.Zero || (run.WritesIn == Term && HasLeader);
        if (!(isOverdue || (run.HasReturned && isDecided)) || !run.TryEnd())
        {
            return false;
        }

        if (run.InDoubtIn == Term)
        {
            _spoiledIn = Term;
        }

        return true;
    }

    /// <summary>One ticket of a job: the wait for a grant, and the run that may follow.</summary>
    private sealed class Slot
    {
        public long Ticket { get; init; }

        /// <summary>True once the ticket has been reported as waiting, so that the leader may have granted it.</summary>
        public bool IsWaiting { get; set; }

        /// <summary>The latest grant for the ticket, which holds only in <see cref="GrantedIn"/>.</summary>
        public JobGrant? Grant { get; set; }

        public Term GrantedIn { get; set; }

        /// <summary>When the grant is given up, unless the run has begun.</summary>
        public TimeSpan StartBy { get; set; }

        public IJobRun? Run { get; set; }

        public Term StartedIn { get; set; }

        /// <summary>When the run is abandoned; null until it is cancelled.</summary>
        public TimeSpan? StopBy { get; set; }
    }
}
