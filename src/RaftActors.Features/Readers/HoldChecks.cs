using RaftActors.Features.Messaging;

namespace RaftActors.Features.Readers;

/// <summary>Asks the members whether they still have a position that a reader wants to hold. Silence is no objection.</summary>
internal sealed class HoldChecks(FeatureContext member) : Feature
{
    private const int MaxWaiting = 256;

    private readonly Dictionary<long, (HoldRequest Request, bool IsNew, MemberPoll<HoldReport> Poll)> _open = [];
    private readonly List<(NodeId From, HoldPoll Poll)> _waiting = [];

    // A restarted node must not take a late answer to its predecessor.
    private long _round = member.Now.Ticks;

    public ReaderState Readers => member.Readers.State;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case EntriesApplied:
                AnswerWaiting();
                break;
            case ReaderState readers:
                member.Readers.Learn(readers);
                break;
            case HoldRequest request:
                Take(request);
                break;
            case RequestEnded ended:
                _open.Remove(_open.FirstOrDefault(open => open.Value.Request == ended.Request).Key);
                break;
            case ReplicaEnvelope { Message: HoldPoll poll } envelope when envelope.IsFromMember(member.Raft):
                _waiting.RemoveRange(0, _waiting.Count == MaxWaiting ? 1 : 0);
                _waiting.Add((envelope.From, poll));
                AnswerWaiting();
                break;
            case EarliestFound found:
                member.Peers.Send(found.Question.For, new HoldReport(found.Question.Poll, found.Earliest));
                break;
            case ReplicaEnvelope { Message: HoldReport report } envelope:
                OnReport(envelope.From, report);
                break;
        }
    }

    private void Take(HoldRequest request)
    {
        // The others have kept what a reader held before.
        bool isNew = request.Recorded > LogIndex.Zero || !Readers.Positions.TryGetValue(request.Reader, out long before)
            || before > request.Position.Value;
        NodeId[] asked = AudienceOf(request, isNew);
        if (asked.Length == 0)
        {
            member.Answer(request, new HoldAnswer(isNew));
            return;
        }

        MemberPoll<HoldReport> poll = new(member, () => asked);
        _open[++_round] = (request, isNew, poll);
        poll.Begin(_round, new HoldPoll(_round, request.Recorded));
        poll.AskAll();
    }

    private NodeId[] AudienceOf(HoldRequest request, bool isNew)
    {
        if (!request.Only.IsNone)
        {
            return [request.Only];
        }

        return isNew && member.Rules.AtEnd.Format > 0 ? [.. member.Peers.WithState] : [member.Self];
    }

    /// <summary>Answers the polls whose reader this member now knows. Until then it could still compact what it reports.</summary>
    private void AnswerWaiting()
    {
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            (NodeId from, HoldPoll poll) = _waiting[i];
#if RAFT_MUTANTS
            if (Protocol.Mutants.Active == Mutant.HoldIsConfirmedBeforeItIsApplied)
            {
                poll = poll with { Applied = LogIndex.Zero };
            }

#endif
            if (poll.Applied <= member.Raft.AppliedIndex)
            {
                _waiting.RemoveAt(i);
                member.Emit(new FindEarliest(from, poll.Poll));
            }
        }
    }

    private void OnReport(NodeId from, HoldReport report)
    {
        if (!_open.TryGetValue(report.Poll, out var open) || !open.Poll.Take(from, report.Poll, report))
        {
            return;
        }

        bool lacks = report.Earliest > open.Request.Position;
        if (lacks || open.Poll.IsComplete)
        {
            _open.Remove(report.Poll);
            member.Answer(open.Request, lacks ? new HoldAnswer(open.IsNew, from, report.Earliest) : new HoldAnswer(open.IsNew));
        }
    }
}
