using RaftActors.Internal.Clients;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Subscriptions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>Asks the members whether they still have a position that a reader wants to hold. Silence is no objection.</summary>
internal sealed class HoldChecks(INode node, ReplicaPeers peers, RuleEntries rules, HeldLog held, MachineTraits machine)
{
    private const int MaxWaiting = 256;

    private readonly Dictionary<long, PendingHoldCheck> _open = [];
    private readonly List<(NodeId From, HoldPoll Poll)> _waiting = [];

    // A restarted node must not take a late answer to its predecessor.
    private long _poll = node.Now.Ticks;

    public void Take(PendingHoldCheck request)
    {
        foreach (long poll in _open.Where(open => open.Value.IsAnswered).Select(open => open.Key).ToArray())
        {
            _open.Remove(poll);
        }

        // The others have kept what a reader held before.
        request.IsNew |= machine.Tables is not { } tables || !tables.Readers.TryGetValue(request.Reader, out long before)
            || before > request.Position.Value;
        request.Waiting.UnionWith(request.IsNew && rules.AtEnd.Format > 0 ? peers.WithState : [node.Link.Self]);
        _open[++_poll] = request;
        foreach (NodeId member in request.Waiting)
        {
            peers.Send(member, new HoldPoll(_poll, request.Recorded));
        }

        request.EndIfComplete();
    }

    public void OnPoll(NodeId from, HoldPoll poll)
    {
        if (_waiting.Count == MaxWaiting)
        {
            _waiting.RemoveAt(0);
        }

        _waiting.Add((from, poll));
        Review();
    }

    /// <summary>Answers the polls whose reader this member now knows. Until then it could still compact what it reports.</summary>
    public void Review()
    {
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            if (_waiting[i] is var (from, poll) && poll.Applied <= node.Core.AppliedIndex)
            {
                _waiting.RemoveAt(i);
                peers.Send(from, ReportAsync(poll.Poll));
            }
        }
    }

    public void OnReport(NodeId from, HoldReport report)
    {
        if (!_open.TryGetValue(report.Poll, out PendingHoldCheck? request) || !request.Waiting.Remove(from))
        {
            return;
        }

        if (report.Earliest > request.Position)
        {
            request.Answer(new LogCompactedException(request.Reader, request.Position, from, report.Earliest));
        }

        request.EndIfComplete();
    }

    private async Task<ReplicaMessage> ReportAsync(long poll)
    {
        try
        {
            return new HoldReport(poll, await held.EarliestAsync().ConfigureAwait(false));
        }
        catch (Exception)
        {
            // The snapshot store does not answer at the moment, which is no reason to refuse.
            return new HoldReport(poll, LogIndex.Zero);
        }
    }
}

/// <summary>Answered with the error if a member lacks the position, and otherwise with null.</summary>
internal sealed class PendingHoldCheck(string reader, LogIndex position) : PendingRequest<LogCompactedException?>
{
    public string Reader => reader;

    public LogIndex Position => position;

    /// <summary>The reader is new or moves back, so all members are asked.</summary>
    public bool IsNew { get; set; }

    /// <summary>The entry that has recorded the position; zero before that write.</summary>
    public LogIndex Recorded { get; init; }

    public HashSet<NodeId> Waiting { get; } = [];

    public void EndIfComplete()
    {
        if (Waiting.Count == 0)
        {
            Answer(null);
        }
    }

    public override void Abandon(string reason, RefusalCode code)
    {
        IsNew = true;
        Answer(null);
    }

    public override void TimeOut() => Answer(null);
}
