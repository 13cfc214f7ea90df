using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Node.Journaling;

namespace RaftActors.Internal.Members.Node.Health;

/// <summary>
/// Judges a member by what gets done and by what its callers get, so that a cause that nobody has foreseen shows too. Only evidence that
/// needs no traffic makes it unready: a load balancer sends none to such a member.
/// </summary>
internal sealed class MemberProgress(INode node, JournalWrites writes, Func<StallCheck, string?> whySnapshotsFail)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Backlog _unapplied = new(), _uncommitted = new();
    private readonly HeldFinding _stalled = new(), _degraded = new();
    private Probe? _probe;
    private TimeSpan _awakeSince = node.Now;
    private TimeSpan _servesSince = node.Now;
    private TimeSpan _explainedUntil;
    private TimeSpan? _tickedAt;
    private bool _wasUnready;

    /// <summary>Why the member answers no reads.</summary>
    public string? WhyStalled => _stalled.Why;

    /// <summary>What fails although reads work.</summary>
    public string? WhyDegraded => _degraded.Why;

    private RaftCore Core => node.Core;

    private CallOutcomes? Outcomes => node.Link.Gate.Outcomes;

    private bool IsLogOnly => Core.Membership.Find(node.Link.Self) is { Kind: MemberKind.LogOnly };

    /// <summary>More is committed or applied.</summary>
    public void OnMoved() => NoteUnapplied(Core.Now);

    /// <param name="isUnready">A known cause keeps the member from serving, and explains that its callers fail.</param>
    /// <param name="mayApply">False if a known cause explains that nothing is applied.</param>
    public void Review(bool isUnready, bool mayApply)
    {
        (TimeSpan now, TimeSpan tick, PublishedStatus status) = (node.Now, node.Link.Settings.ElectionTimeoutMax, node.Link.Status);

        // Nothing could move while the whole process stood still.
        bool wasPaused = now - _tickedAt > (tick * 2) + Interval && status.SilentSince == _tickedAt;
        status.SilentSince = _tickedAt = Core.IsQuiescent ? null : now;
        _awakeSince = wasPaused || !mayApply ? now : _awakeSince;

        // A known cause has ended between two reviews, at the latest when the stream quiesced.
        _servesSince = wasPaused || isUnready ? now : !_wasUnready ? _servesSince : now < _servesSince + tick ? now : _servesSince + tick;
        _wasUnready = isUnready;

        string? stall = WhyMachineStalls(new StallCheck(now, _stalled.Limit, _awakeSince))
            ?? Outcomes?.WhyUnreachable(new StallCheck(now, _stalled.Limit, _servesSince));
        _stalled.Note(stall, now);
        if (isUnready || _stalled.Why is not null)
        {
            _explainedUntil = now;
            _degraded.Clear();
        }
        else
        {
            TimeSpan from = _explainedUntil > _servesSince ? _explainedUntil : _servesSince;
            _degraded.Note(WhyWorkFails(new StallCheck(now, _degraded.Limit, from)), now);
        }

        if (!isUnready && _probe is not { IsAnswered: false } && Outcomes?.NeedsProbe() == true && !IsLogOnly)
        {
            node.Link.Gate.SendUncounted(_probe = new Probe { Deadline = now + node.Link.Settings.ClientTimeout });
        }

        // A quiesced stream has no other timer, and must recover although nobody asks.
        if (((_stalled.Why ?? _degraded.Why) is not null || _probe is { IsAnswered: false }) && !node.Timers.IsTimerActive(this))
        {
            node.Timers.StartSingleTimer(this, new ReviewDue(), Interval);
        }
    }

    private TimeSpan? NoteUnapplied(TimeSpan now) => _unapplied.Note(Core.AppliedIndex.Value, Core.CommitIndex > Core.AppliedIndex, now);

    private string? WhyMachineStalls(StallCheck check)
    {
        (MachineCall? call, TimeSpan? unapplied) = (node.Link.CurrentCall, NoteUnapplied(check.Now));
        return check.Overdue(check.Now - call?.Duration) is not null ? $"{call}{AdviceFor(call!.Value.Kind)}"
            : check.Overdue(unapplied) is { } seconds
                ? $"the committed entries after {Core.AppliedIndex} have not been applied for {seconds} s"
                    + (call is null ? null : $": {call}")
            : null;
    }

    private static string AdviceFor(MachineCallKind kind) => kind switch
    {
        MachineCallKind.Command => ". If it hangs on every member, skip it with 'raftactors skip'",
        MachineCallKind.Store => ". Check the disk of the state folder",
        _ => string.Empty,
    };

    private string? WhyWorkFails(StallCheck check)
    {
        // Each of these keeps track of its own progress, so all are asked.
        TimeSpan? uncommitted = _uncommitted.Note(Core.CommitIndex.Value, Core.LastEntry.Index > Core.CommitIndex, check.Now);
        (string? snapshots, string? work) = (whySnapshotsFail(check), node.Link.Status.Work.WhyStuck(check));
        string? calls = check.Overdue(check.Now - writes.LongestWait) is { } waited ? $"a journal write has been waiting for {waited} s"
            : check.Overdue(uncommitted) is { } seconds
                ? $"the entries after {Core.CommitIndex} have not been committed for {seconds} s: too few members store them"
            : Outcomes?.WhyFailing(check.From);
        return (calls ?? snapshots ?? work) is null ? null : string.Join("; ", new[] { calls, snapshots, work }.OfType<string>());
    }

    /// <summary>To the node itself.</summary>
    internal sealed record ReviewDue;

    private sealed class Probe() : PendingRead(default, isBarrier: true, ReadConsistency.Linearizable)
    {
        protected override FailureStreak StreakIn(CallOutcomes outcomes) => outcomes.Probes;

        protected override void Deliver(ReadAnswer answer)
        {
        }
    }
}
