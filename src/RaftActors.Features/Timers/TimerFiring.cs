using RaftActors.Features.Commands;
using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Skips;
using RaftActors.Features.Time;

namespace RaftActors.Features.Timers;

/// <summary>
/// On the leader: waits for the earliest replicated timer, and appends the commands of due timers, one batch at a time. A timer that is
/// appended twice, or cancelled meanwhile, is dropped when the entry is applied.
/// </summary>
internal sealed class TimerFiring : Feature
{
    // Each command that throws needs a decision of its own, and clients wait for the whole batch. So batches start small, and double.
    private const int FirstBatch = 32;

    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MinWait = TimeSpan.FromMilliseconds(1);

    private readonly FeatureContext _member;
    private readonly LeaderTime _time;
    private readonly FeatureTimer _wait;
    private TimersChanged _table = new(null, IsFull: false);
    private long? _plannedFor;
    private LogIndex? _appended;
    private int _batch = FirstBatch;
    private bool _isFiring;
    private bool _isWithholding;

    public TimerFiring(FeatureContext member)
    {
        (_member, _time) = (member, member.Get<LeaderTime>());
        _wait = new FeatureTimer(member, OnWaited);
    }

    /// <summary>The last entry that this member has appended for a timer, in any term.</summary>
    public LogIndex FiredUpTo { get; private set; }

    /// <summary>When the next timer is to fire, in UTC ticks. Failed timers that are released count as overdue.</summary>
    private long? NextDue => Retries.DueBefore is null ? _table.NextDue : 0;

    private TimerRetries Retries => field ??= _member.Get<TimerRetries>();

    private bool MayFire => _member.Leads && _member.Failure is null && _member.Options.FiresTimers;

    private bool MayAppend => !_member.Conditions.IsReadOnly && !_member.Get<MigrationRound>().HoldsCommands;

    /// <summary>Without the flag for a full table: a timer may always schedule its successor.</summary>
    public static ProposedEntry[] Stamp(List<byte[]> entries, long now, FeatureContext leader)
    {
        byte flags = Readers.CommandEvents.StampFlag(leader);
        return [.. entries.Select(entry =>
            new ProposedEntry(EntryKind.Normal, CommandEnvelope.Stamp(entry, now, flags, default, leader.SeedForCommand())))];
    }

    public override byte StampFlags(long time, FeatureOptions options) => _table.IsFull ? CommandEnvelope.TimersFull : (byte)0;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case TimersChanged changed:
                _table = changed;
                break;
            case RetriesDue:
            case EntriesApplied when NextDue != _plannedFor || _appended is not null:
            case ReplicaEnvelope { Message: DateReport }:
                Plan();
                break;
            case RoleChanged:
                // A new leader plans when it has applied the first entry of its term.
                (_plannedFor, _appended) = (null, null);
                break;
            case CommandThrew:
                _batch = FirstBatch;
                break;
            case TimersCollected collected:
                OnCollected(collected);
                break;
            case AppendEnded ended when ended.By == this:
                OnFired(ended.Last?.Index);
                break;
        }
    }

    private void OnWaited()
    {
        if (MayFire)
        {
            // Keeps the estimate accurate during a long wait: the voters' clocks may have been set since the last poll.
            _time.Prepare();
            Plan();
        }
    }

    private void Plan()
    {
        if (!MayFire || _isFiring || _member.Raft.AppliedIndex < _appended)
        {
            return;
        }

        (_plannedFor, _appended) = (NextDue, null);
        if (_plannedFor is not { } due)
        {
            _wait.Cancel();
        }
        else if (_time.Estimate is { } now && now < due)
        {
            _wait.Start(TimeSpan.FromTicks(Math.Clamp(due - now, MinWait.Ticks, MaxWait.Ticks)));
        }
        else if (MayAppend && _time.Prepare())
        {
            _isFiring = true;
            _member.AskMachine(new CollectTimers(_time.Now()) { RetriesBefore = Retries.DueBefore });
        }
        else
        {
            _wait.Start(_member.Options.HeartbeatInterval);
        }
    }

    private void OnCollected(TimersCollected collected)
    {
        if (collected.WhyWithheld is { } why && !_isWithholding)
        {
            TimerLogLines.Withheld(_member, why);
        }

        _isWithholding = collected.WhyWithheld is not null;
        if (MayFire && collected.Entries.Count > 0 && MayAppend && _time.Prepare())
        {
            List<byte[]> entries = [.. collected.Entries.Take(_batch)];
            _batch = Math.Max(FirstBatch, 2 * entries.Count);
            _member.Append(this, Stamp(entries, _time.Now(), _member));
        }
        else
        {
            OnFired(null);
        }
    }

    private void OnFired(LogIndex? last)
    {
        (_isFiring, _appended, FiredUpTo) = (false, last, last ?? FiredUpTo);
        if (last is null && MayFire)
        {
            _wait.Start(_member.Options.HeartbeatInterval);
        }
    }
}
