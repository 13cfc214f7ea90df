using RaftActors.Features.Messaging;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>The invariants of commands that throw and are skipped without an operator.</summary>
internal sealed class FailureChecks(CoreCluster cluster)
{
    private readonly HashSet<(LogIndex Entry, EntryId Decision)> _decisions = [];
    private readonly HashSet<(LogIndex Entry, NodeId Member)> _failed = [];
    private readonly HashSet<(LogIndex Entry, Term Term)> _objected = [];
    private readonly Dictionary<LogIndex, bool> _isAcknowledged = [];

    public void OnReceived(RaftCore receiver, ReplicaEnvelope envelope)
    {
        if (envelope.Message is OutcomeReport report && envelope.IsToLeader(receiver) && receiver.Membership.IsVoter(envelope.From))
        {
            if (report.Outcome is EntryOutcome.Failed or EntryOutcome.Rejected)
            {
                _failed.Add((report.Entry, envelope.From));
            }
            else if (report.Outcome == EntryOutcome.Applied)
            {
                _objected.Add((report.Entry, envelope.Term));
            }
        }
    }

    public void OnEffect(RaftCore member, Effect effect)
    {
        if (effect is Effect.Persist { Event: EntriesAppended { Batch: var batch } }
            && LogRules.Of(batch) is { Failure: not null, Skipped: [var entry] } && _decisions.Add((entry, batch.LastId)))
        {
            int failed = _failed.Count(report => report.Entry == entry);
            string what = $"the leader of term {batch.Term} skips entry {entry}";
            FeatureWorld.Require(failed * 2 > cluster.Profile.Voters, "OwnTroubleIsNotSkipped", $"{what}, which failed on {failed} voters");
            FeatureWorld.Require(!_objected.Contains((entry, batch.Term)), "AppliedIsNotSkipped", $"{what}, which a voter has applied");
        }
        else if (effect is Effect.Send { Message: AppendEntries { Batches.Count: > 0 } append })
        {
            FeatureWorld.Require(
                !_decisions.Any(d => d.Entry <= LogIndex.Min(append.Commit, append.LastIndex) && append.LastIndex < d.Decision.Index
                    && IsCommitted(member, d.Decision)),
                "DecisionComesWithItsEntry",
                $"member {member.Options.Self} commits a failed command on a follower whose log ends at {append.LastIndex}");
        }
    }

    /// <summary>A leader has answered a client from a state that includes this entry.</summary>
    public void OnAcknowledged(LogIndex entry) => Record(entry, isAcknowledged: true);

    public void OnSkipped(RaftCore member, LogIndex entry)
    {
        FeatureWorld.Require(
            entry <= member.LogBase.Index || _decisions.Any(d => d.Entry == entry && IsCommitted(member, d.Decision)),
            "OnlyTheLogDecides",
            $"member {member.Options.Self} skips entry {entry} without a committed decision");
        Record(entry, isAcknowledged: false);
    }

    private static bool IsCommitted(RaftCore member, EntryId id) => id.Index <= member.CommitIndex && member.TermAt(id.Index) == id.Term;

    private void Record(LogIndex entry, bool isAcknowledged) => FeatureWorld.Require(
        _isAcknowledged.TryAdd(entry, isAcknowledged) || _isAcknowledged[entry] == isAcknowledged,
        "AcknowledgedIsNotSkipped",
        $"entry {entry} is both acknowledged and skipped");
}
