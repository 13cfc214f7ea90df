using RaftActors.Features.Messaging;
using RaftActors.Features.Time;

namespace RaftActors.Features.Versions;

/// <summary>
/// Tells the leader that a follower lacks the stream's rules. Such a follower cannot rewrite commands for the finalized build, so the
/// leader has to check those that it forwards.
/// </summary>
/// <remarks>
/// A member that is new or has lost its state may wait long for the snapshot that holds the rules, and the leader cannot always tell that
/// from its log. The member says so by asking the leader for the date, which changes nothing else. A leader that founds the stream polls
/// its members, and needs no notice.
/// </remarks>
internal sealed class MissingRules(FeatureContext member) : Feature
{
    // The rounds of a leader's own polls begin with 1.
    private const long Notice = 0;

    /// <summary>When this member last sent the notice, or got its role.</summary>
    private TimeSpan _waitsSince;

    private Term _confirmedIn;
    private Term _reportedIn;

    /// <summary>On the leader: a member has said in this term that it lacks the rules.</summary>
    public bool IsReported => _reportedIn == member.Raft.Term;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                _waitsSince = member.Now;
                break;
            case ReplicaEnvelope { Message: VersionPoll or DateReport } envelope when envelope.IsFromLeader(member.Raft):
                _confirmedIn = envelope.Term;
                break;
            case ReplicaEnvelope { Message: DatePoll { Poll: Notice } }:
                _reportedIn = member.Raft.Term;
                break;
        }
    }

    /// <summary>On a follower without rules: true until its leader knows that. Sends the notice when it is due.</summary>
    public bool AwaitsLeader()
    {
        if (_confirmedIn == member.Raft.Term)
        {
            return false;
        }

        // A follower that is only a moment behind gets the rules first, and spares its leader the checks.
        if (member.Now - _waitsSince >= member.Options.HeartbeatInterval)
        {
            _waitsSince = member.Now;
            member.Peers.Send(member.Raft.Leader, new DatePoll(Notice));
        }

        return true;
    }
}
