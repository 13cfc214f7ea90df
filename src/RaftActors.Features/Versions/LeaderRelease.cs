using RaftActors.Features.Messaging;
using RaftActors.Features.Time;

namespace RaftActors.Features.Versions;

/// <summary>On a follower whose log has no rules: finds out whether the leader runs release 0.2.0 or earlier.</summary>
/// <remarks>
/// Such a leader cannot say that it is old. It shows by sending heartbeats for a while, and no message of a feature. A later one polls
/// the members when it founds the stream. A member that is new or has lost its state has missed that poll, and may wait long for the
/// snapshot that holds the rules. So it asks the leader for the date, which every release since 0.3.0 answers, and which changes nothing.
/// </remarks>
internal sealed class LeaderRelease(FeatureContext member) : Feature
{
    // The rounds of a leader's own polls begin with 1.
    private const long Question = 0;

    private readonly VersionRaising _versions = member.Get<VersionRaising>();
    private TimeSpan _silentSince;
    private TimeSpan? _askedAt;
    private Term _spokeIn;
    private Term _wasAskedIn;

    /// <summary>The leader is of release 0.3.0 or later, and so converts commands itself.</summary>
    public bool IsCurrent => _spokeIn == member.Raft.Term;

    /// <summary>On the leader: a member may forward commands as they are, because it lacks the rules. Its log need not show that.</summary>
    public bool WasAsked => _wasAskedIn == member.Raft.Term;

    /// <summary>They may be in entries that this member does not have yet, or in a snapshot that it has not loaded.</summary>
    private bool MayLackRules => member.Raft.LastEntry.Term != member.Raft.Term || !_versions.KnowsRules;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                (_silentSince, _askedAt) = (member.Now, null);
                break;
            case ReplicaEnvelope { Message: VersionPoll or DateReport } envelope when envelope.IsFromLeader(member.Raft):
                _spokeIn = envelope.Term;
                break;
            case ReplicaEnvelope { Message: DatePoll { Poll: Question } }:
                _wasAskedIn = member.Raft.Term;
                break;
        }
    }

    /// <summary>True while the leader may still show that it is current. Asks it, if that is needed.</summary>
    /// <param name="heardAt">When the leader was last heard from.</param>
    public bool AwaitSign(TimeSpan heardAt)
    {
        if (IsCurrent || !(MayLackRules || (member.Rules.IsBlank && !member.Raft.IsQuiescent)))
        {
            return false;
        }

        // An old leader logs the question as a bad frame, so a follower that is only a moment behind does not ask.
        if (MayLackRules && member.Now - (_askedAt ?? _silentSince) >= member.Options.HeartbeatInterval)
        {
            // Earlier questions may have been lost in an outage that is over.
            _silentSince = member.Now - _askedAt < member.Options.ElectionTimeoutMax * 2 ? _silentSince : member.Now;
            _askedAt = member.Now;
            member.Peers.Send(member.Raft.Leader, new DatePoll(Question));
        }

        // The leader of a quiesced stream sends no heartbeats.
        return (member.Raft.IsQuiescent ? member.Now : heardAt) - _silentSince < member.Options.ElectionTimeoutMin;
    }
}
