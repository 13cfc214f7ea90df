using RaftActors.Features.Messaging;

namespace RaftActors.Features.Time;

/// <summary>
/// The replicated time that a leader stamps on entries. It follows the <see cref="ClusterDate"/>; where that is earlier than the log, it
/// continues from the log at the normal rate. Followers track the log's time too, for when they lead.
/// </summary>
internal sealed class LeaderTime(FeatureContext member) : Feature
{
    private readonly ClusterDate _date = new(member);
    private LogIndex _inherited;
    private long _latest;
    private TimeSpan _latestAt;
    private bool _hasWarned;

    /// <summary>The time for planning, without a poll; null if it is not known.</summary>
    public long? Estimate => _date.IsKnown ? Math.Max(_latest, Current) : null;

    // A step forward needs no waiting time, because a majority has confirmed it.
    private long Current =>
        _latest + (member.Now - _latestAt).Ticks is var continued && _latest > 0 && continued - _date.UtcTicks > ClusterDate.Tolerance.Ticks
            ? Math.Min(continued, DateTimeOffset.MaxValue.UtcTicks)
            : _date.UtcTicks;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case TimeAdvanced advanced:
                Advance(advanced.Time);
                break;
            case RoleChanged:
                _date.OnRoleChanged();
                _inherited = member.Raft.LastEntry.Index;
                break;
            case ReplicaEnvelope { Message: DatePoll poll } envelope:
                member.Peers.Send(envelope.From, new DateReport(poll.Poll, member.Conditions.UtcTicks));
                break;
            case ReplicaEnvelope { Message: DateReport report } envelope when envelope.IsToLeader(member.Raft):
                _date.OnReport(envelope.From, report);
                break;
        }
    }

    /// <summary>True if this leader may stamp entries. Stamps never fall, so it must have applied those of earlier leaders.</summary>
    public bool Prepare() => _date.Confirm() && member.Raft.AppliedIndex >= _inherited;

    /// <summary>The same for a leader that applies nothing, but knows the latest stamp in its log.</summary>
    public bool PrepareAfter(long latest)
    {
        Advance(latest);
        return _date.Confirm();
    }

    /// <summary>Only after <see cref="Prepare"/>.</summary>
    public long Now()
    {
        Advance(Current);
        TimeSpan ahead = TimeSpan.FromTicks(_latest - _date.UtcTicks);
        if (ahead > ClusterDate.WarnAbove && !_hasWarned)
        {
            TimeLogLines.TimeIsAhead(member, ahead);
        }

        _hasWarned = ahead > ClusterDate.WarnAbove;
        return _latest;
    }

    private void Advance(long time)
    {
        if (time > _latest)
        {
            (_latest, _latestAt) = (time, member.Now);
        }
    }
}
