using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Skips;

/// <summary>Serves a request to skip an entry: the leader asks every member whether it has stopped there, then logs the decision.</summary>
/// <remarks>Members that hang in the entry are asked to stop only when nothing else is in the way: see <see cref="HungEntry"/>.</remarks>
internal sealed class SkipRequests : Feature
{
    private readonly FeatureContext _member;
    private readonly SkipSearch _search;
    private readonly HungEntry _hung;
    private readonly MemberPoll<SkipReport> _poll;
    private readonly FeatureTimer _next;
    private readonly FeatureTimer _retry;
    private SkipRequest? _request;
    private EntryId? _decision;
    private SkipSelection? _selection;
    private TimeSpan? _refusedSince;
    private long _round;

    public SkipRequests(FeatureContext member)
    {
        (_member, _search, _next) = (member, new SkipSearch(member), new FeatureTimer(member, Continue));
        _hung = new HungEntry(member);
        _retry = new FeatureTimer(member, () => Poll(_request!));

        // A member with an empty disk no longer knows what it has applied, and its healing waits for the skip.
        _poll = new(member, () => member.Peers.WithState.Where(id => !member.Raft.AwaitsHealing(id)), member.Peers.HasAnswered);
    }

    /// <summary>The operator learns that the decision is committed before the restart that it causes here ends the request.</summary>
    public override bool DelaysRestart => _decision is not null;

    private bool IsDecisionCommitted =>
        _decision is { } decision && _member.Raft.CommitIndex >= decision.Index
        && (_member.Leads || _member.Raft.TermAt(decision.Index) == decision.Term);

    /// <summary>The entry as text, from a member that has stopped or hangs at it.</summary>
    private string? Shown => _poll.Reports.Values.FirstOrDefault(r => (r.HasStopped || r.Hangs) && r.Text != "")?.Text;

    /// <summary>A warning about each member that the poll leaves out. A volume that is not mounted looks like an empty disk.</summary>
    private string PassedOver => string.Concat(_member.Peers.WithState.Where(_member.Raft.AwaitsHealing)
        .Select(id => $"; member {id} has an empty disk and was not asked, but may have applied it: check its volume first"));

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case SkipRequest request:
                Take(request);
                break;
            case RequestEnded ended when ended.Request == _request:
                End(null);
                break;
            case RoleChanged when IsDecisionCommitted:
                Continue();
                break;
            case RoleChanged when _request is not null:
                End(new(_decision is null ? RequestOutcome.Refused : RequestOutcome.Unknown, "the leader changed; repeat the request"));
                break;
            case ReplicaEnvelope { Message: SkipPoll { Step: SkipStep.Withdraw } poll } envelope when envelope.IsFromLeader(_member.Raft):
                _hung.OnWithdrawn(poll);
                break;
            case ReplicaEnvelope { Message: SkipPoll poll } envelope when envelope.IsFromLeader(_member.Raft):
                _member.Peers.Send(envelope.From, _hung.Report(poll) ?? Report(poll));
                break;
            case ReplicaEnvelope { Message: SkipReport report } envelope when envelope.IsToLeader(_member.Raft):
                _poll.Take(envelope.From, report.Poll, report);
                WithdrawIfUndecided(envelope.From, report);
                break;
            case EntriesTried tried:
                _search.OnTried(tried);
                if (_next.IsRunning)
                {
                    Continue();
                }

                break;
            case AppendEnded ended when ended.By == _request:
                OnDecided(ended.Last);
                break;
        }
    }

    private void Take(SkipRequest request)
    {
        NodeId leader = _member.Raft.Leader;
        if (!_member.Leads)
        {
            string why = leader.IsNone ? "no leader is known" : $"only the leader, member {leader}, can skip an entry";
            _member.Answer(request, new FeatureAnswer(RequestOutcome.Refused, why) { NeedsLeader = true });
        }
        else if (_request is not null)
        {
            _member.Answer(request, RequestOutcome.Refused, "another request to skip an entry is in progress");
        }
        else if (_member.Rules.Applied.Skipped.Contains(request.Entry))
        {
            _member.Answer(request, RequestOutcome.Done, $"entry {request.Entry} is already skipped");
        }
        else
        {
            _request = request;
            Poll(request);
        }
    }

    /// <summary>This member's own answer.</summary>
    private SkipReport Report(SkipPoll poll)
    {
        EntryRun? suspects = _member.Stopped?.Suspects;
        if (suspects is { } run && run.Contains(poll.Entry) && run.Batch[poll.Entry] is { Kind: EntryKind.Normal } entry)
        {
            return new SkipReport(poll.Poll, HasStopped: true, _member.Machine.Render(entry.Data));
        }

        // This member needs another's state, which a stopped member cannot give. Another's report has to show that the entry is bad.
        if (_member.Stopped is { AwaitsRebuild: true } && poll.Entry > _member.Raft.AppliedIndex)
        {
            return new SkipReport(poll.Poll, HasStopped: true, "");
        }

        string objection = poll.Entry <= _member.Raft.AppliedIndex || poll.Entry < suspects?.From ? "has applied it"
            : _member.Failure is { } failure ? $"has stopped for another reason ({failure})"
            : "has not reached it";
        return new SkipReport(poll.Poll, HasStopped: false, objection) { LacksEntry = poll.Entry > _member.Raft.LastEntry.Index };
    }

    /// <summary>Until this leader has committed an entry, the decision of an earlier one may still come to light.</summary>
    private void WithdrawIfUndecided(NodeId from, SkipReport report)
    {
        if (report is { HasStopped: true, Hangs: true } && _request is null && !_member.Rules.AtEnd.Skipped.Contains(report.HangsAt)
            && _member.Raft.TermAt(_member.Raft.CommitIndex) == _member.Raft.Term)
        {
            _member.Peers.Send(from, new SkipPoll(report.Poll, report.HangsAt, SkipStep.Withdraw));
        }
    }

    private void Poll(SkipRequest request, SkipStep step = SkipStep.Ask)
    {
        _poll.Begin(++_round, new SkipPoll(_round, request.Entry, step));
        _poll.RepeatUntil(() => _poll.IsComplete || _poll.Age >= _member.Options.ElectionTimeoutMax, () => Decide(request));
    }

    private void Decide(SkipRequest request)
    {
        NodeId[] silent = _poll.Silent;
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.SkipIgnoresSilentMembers)
        {
            silent = [];
        }

#endif
        bool isReached = _poll.Reports.Values.Any(r => r.HasStopped || r.Hangs);
        var reports = _poll.Reports.Where(r => !(isReached && r.Value.LacksEntry && AwaitsCopy(r.Key))).ToArray();
        string[] objections =
        [
            .. reports.Where(r => !r.Value.HasStopped && !r.Value.Hangs).Select(r => Objection(r.Key, r.Value.Text)),
            .. silent.Select(id => Objection(id, "does not answer and may have applied it")),
        ];
        if (objections is [] && _member.Stopped is { AwaitsRebuild: true } && Shown is null)
        {
            objections = ["no member has reached it"];
        }

        int running = reports.Count(r => !r.Value.HasStopped);
        string state = running == 0 ? "has stopped at" : running == reports.Length ? "is still applying" : "has stopped or hangs at";
        if (objections.Length > 0)
        {
            End(RequestOutcome.Refused, $"entry {request.Entry} cannot be skipped: {string.Join("; ", objections)}");
        }
        else if (request.Confirmation is not null && _selection is null)
        {
            Continue();
        }
        else if (_selection is { } shown && shown.Confirmation != request.Confirmation)
        {
            End(new SkipAnswer(
                RequestOutcome.Unconfirmed,
                $"every member {state} entry {request.Entry}; confirm to skip {shown} forever{shown.Remark}{PassedOver}",
                shown.Describe(entry => _member.Raft.BatchAt(entry) is { } batch ? _member.Machine.Render(batch[entry].Data) : "?"),
                shown.Confirmation));
        }
        else if (_selection is null && !request.IsConfirmed)
        {
            End(RequestOutcome.Unconfirmed, $"every member {state} entry {request.Entry}; confirm to skip it forever{PassedOver}");
        }
        else if ((_selection?.Entries ?? [request.Entry]).Any(entry => _member.Rules.Failures.Find(entry, entry) is not null))
        {
            End(RequestOutcome.Refused, "the log already holds the decision to leave out a command of this request, which has thrown");
        }
        else if (running > 0)
        {
            Poll(request, SkipStep.Abandon);
        }
        else
        {
            _member.Emit(new FeatureEffect.MayTakeEffect(request));
            _member.Append(request, (LogRules.None with { Skipped = _selection?.Entries ?? [request.Entry] }).ToEntry());
        }
    }

    /// <summary>A stopped leader cannot copy its state on disk, so that member would never reach the entry.</summary>
    private bool AwaitsCopy(NodeId id) => _member.Conditions.IsOnDisk && IsIn(id, PeerState.InstallingSnapshot);

    private string Objection(NodeId id, string text) => IsIn(id, PeerState.AnotherIncarnation)
        ? $"member {id} {text}, and has lost its data: restart it on its disk, or remove it"
        : $"member {id} {text}";

    private bool IsIn(NodeId id, PeerState state) => _member.Raft.Peers.Any(peer => peer.Id == id && peer.State == state);

    private void OnDecided(EntryId? decision)
    {
        _decision = decision;
        if (decision is not null)
        {
            Continue();
        }
        else if (_member.Now - (_refusedSince ??= _member.Now) < _member.Options.ElectionTimeoutMax)
        {
            // A leader that has just failed tries to transfer its leadership, until it learns that the others have failed too.
            _retry.Start(_member.Options.HeartbeatInterval);
        }
        else
        {
            End(RequestOutcome.Refused, "the leader is not accepting entries at the moment; repeat the request");
        }
    }

    /// <summary>Waits for the search, or for the commit of the decision.</summary>
    private void Continue()
    {
        SkipRequest request = _request!;
        if (_decision is null && _search.Continue(request.Entry) is { } found)
        {
            // A member may have been restarted with a fix in the meantime.
            _selection = found.ConfirmedBy(request.Confirmation!) ?? found;
            _next.Cancel();
            Poll(request);
        }
        else if (IsDecisionCommitted)
        {
            End(RequestOutcome.Done, _selection is { Entries.Length: > 1 } all
                ? $"{all} are skipped; every member replays its log without them"
                : $"entry {request.Entry} is skipped; every member replays its log without it");
        }
        else
        {
            _next.Start(_member.Options.HeartbeatInterval);
        }
    }

    private void End(RequestOutcome outcome, string reason) => End(new SkipAnswer(outcome, reason, Shown));

    private void End(FeatureAnswer? answer)
    {
        if (answer is not null)
        {
            _member.Answer(_request!, answer);
        }

        (_request, _decision, _selection, _refusedSince) = (null, null, null, null);
        _poll.End();
        _retry.Cancel();
        _next.Cancel();
    }
}
