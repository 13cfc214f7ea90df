using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Versions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>Serves a request to skip an entry: the leader asks every member whether it has stopped there, then logs the decision.</summary>
internal sealed class SkipRequests(
    INode node, ReplicaPeers peers, RuleEntries rules, Applying applying, MachineTraits machine, SkipSearch search)
{
    private readonly SortedDictionary<NodeId, SkipReport> _reports = [];
    private PendingSkip? _request;
    private EntryId? _decision;
    private SkipSelection? _selection;
    private bool _isSearching;
    private TimeSpan _begunAt;
    private long _poll;

    public void Take(PendingSkip request)
    {
        if (node.Core.Role != Role.Leader)
        {
            string why = node.Core.Leader.IsNone ? "no leader is known" : $"only the leader, member {node.Core.Leader}, can skip an entry";
            request.Answer(new RepairAnswer(RepairOutcome.Refused, why) { LeaderAddress = peers.LeaderAddress });
        }
        else if (_request is { IsAnswered: false })
        {
            request.GiveUp("another request to skip an entry is in progress");
        }
        else if (rules.Applied.Skipped.Contains(request.Entry))
        {
            request.Answer(new RepairAnswer(RepairOutcome.Done, $"entry {request.Entry} is already skipped"));
        }
        else
        {
            (_request, _decision, _selection, _isSearching) = (request, null, null, false);
            Poll();
        }
    }

    public void OnTried(EntriesTried tried)
    {
        search.OnTried(tried);
        if (_isSearching)
        {
            OnTimer();
        }
    }

    public void OnRoleChanged() => _request?.GiveUp("the leader changed; repeat the request");

    /// <summary>This member's own answer.</summary>
    public SkipReport Report(SkipPoll poll)
    {
        if (applying.Suspects is { } run && poll.Entry >= run.From && poll.Entry <= run.To
            && run.Batch[poll.Entry] is { Kind: EntryKind.Normal } entry)
        {
            return new SkipReport(poll.Poll, HasStopped: true, machine.Render(entry.Data));
        }

        string objection = poll.Entry <= node.Core.AppliedIndex || poll.Entry < applying.Suspects?.From ? "has applied it"
            : applying.Failure is { } failure ? $"has stopped for another reason ({failure})"
            : "has not reached it";
        return new SkipReport(poll.Poll, HasStopped: false, objection);
    }

    public void OnReport(NodeId from, SkipReport report)
    {
        if (report.Poll == _poll)
        {
            _reports[from] = report;
        }
    }

    public void OnTimer()
    {
        if (_request is not { IsAnswered: false } request)
        {
            return;
        }

        ReplicaTimer.Skips.Start(node, node.Link.Settings.HeartbeatInterval);
        NodeId[] silent = [.. peers.WithState.Where(id => !_reports.ContainsKey(id))];
        if (_decision is { } decision)
        {
            if (node.Core.CommitIndex >= decision.Index)
            {
                Answer(request, RepairOutcome.Done, _selection is { Entries.Length: > 1 } all
                    ? $"{all} are skipped; every member replays its log without them"
                    : $"entry {request.Entry} is skipped; every member replays its log without it");
            }
        }
        else if (_isSearching)
        {
            Search(request);
        }
        else if (silent.Length > 0 && node.Now - _begunAt < node.Link.Settings.ElectionTimeoutMax)
        {
            foreach (NodeId member in silent.Where(peers.IsCurrent))
            {
                peers.Send(member, new SkipPoll(_poll, request.Entry));
            }
        }
        else
        {
            Decide(request, silent);
        }
    }

    private void Poll()
    {
        _begunAt = node.Now;
        _reports.Clear();
        _poll++;
        OnTimer();
    }

    private void Search(PendingSkip request)
    {
        if (search.Continue(request.Entry) is { } found)
        {
            // A member may have been restarted with a fix in the meantime.
            (_selection, _isSearching) = (found.ConfirmedBy(request.Confirmation!) ?? found, false);
            Poll();
        }
    }

    private void Decide(PendingSkip request, NodeId[] silent)
    {
        string[] objections =
        [
            .. _reports.Where(r => !r.Value.HasStopped).Select(r => $"member {r.Key} {r.Value.Text}"),
            .. silent.Select(id => peers.IsOld(id)
                ? $"member {id} runs a release of RaftActors that cannot skip entries"
                : $"member {id} does not answer and may have applied it"),
        ];
        if (objections.Length > 0)
        {
            Answer(request, RepairOutcome.Refused, $"entry {request.Entry} cannot be skipped: {string.Join("; ", objections)}");
        }
        else if (request.Confirmation is not null && _selection is null)
        {
            _isSearching = true;
            Search(request);
        }
        else if (_selection is { } shown && shown.Confirmation != request.Confirmation)
        {
            string reason = $"every member has stopped at entry {request.Entry}; confirm to skip {shown} forever{shown.Remark}";
            request.Answer(new RepairAnswer(RepairOutcome.Unconfirmed, reason)
            {
                Entry = shown.Describe(entry => node.Core.BatchAt(entry) is { } batch ? machine.Render(batch[entry].Data) : "?"),
                Confirmation = shown.Confirmation,
            });
        }
        else if (_selection is null && !request.IsConfirmed)
        {
            Answer(request, RepairOutcome.Unconfirmed, $"every member has stopped at entry {request.Entry}; confirm to skip it forever");
        }
        else
        {
            request.MarkUnderWay();
            _decision = rules.Append(LogRules.None with { Skipped = _selection?.Entries ?? [request.Entry] });
            if (_decision is null)
            {
                Answer(request, RepairOutcome.Refused, "the leader is not accepting entries at the moment; repeat the request");
            }
        }
    }

    private void Answer(PendingSkip request, RepairOutcome outcome, string reason) =>
        request.Answer(new RepairAnswer(outcome, reason) { Entry = _reports.Values.FirstOrDefault(r => r.HasStopped)?.Text });
}
