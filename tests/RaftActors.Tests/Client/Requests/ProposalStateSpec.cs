using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Tests.Shared;
using static RaftActors.Internal.Client.Requests.ProposalPhase;

namespace RaftActors.Tests.Client.Requests;

/// <summary>Applies every event, with every kind of argument, to every state that a proposal can reach.</summary>
[Trait("Tier", "Quick")]
public sealed class ProposalStateSpec
{
    private static readonly NotLeader Redirect = new(new NodeId(2), null);
    private static readonly OutcomeUnknown Doubt = new("doubt");
    private static readonly ProposalCommitted Committed = new(new LogIndex(1), new Term(1), default);

    private static readonly ProposalAnswer[] Answers =
    [
        Committed, Redirect, Doubt, new Overloaded("busy"), new CommittedNotApplied(new LogIndex(1), new Term(1), "failed"),
        .. Enum.GetValues<RefusalCode>().Select(code => new ProposalRefused(code, "refused")),
    ];

    private static readonly bool[] Both = [false, true];

    private static readonly Event[] Events =
    [
        Of(nameof(ProposalState.Cancel), static (ref s) => s.Cancel()),
        Of(nameof(ProposalState.Stall), static (ref s) => s.Stall(TimeSpan.FromSeconds(1))),
        Of(nameof(ProposalState.OnRefused), static (ref s) => s.OnRefused()),
        Of(nameof(ProposalState.OnFound), static (ref s) => s.OnFound()),
        new(nameof(ProposalState.TryAppend), null, static (ref s) => s.TryAppend()),
        new(nameof(ProposalState.TryForward), null, static (ref s) => s.TryForward()),
        new(nameof(ProposalState.TryDoubt), null, static (ref s) => s.TryDoubt(Doubt)),
        .. from answer in Answers
           from isFenced in Both
           select new Event(nameof(ProposalState.OnLeaderAnswer), answer, (ref s) => s.OnLeaderAnswer(answer, isFenced)),
        .. from bits in Enumerable.Range(0, 1 << 7)
           from concernsSession in Both
           let log = Evidence(bits)
           select new Event(nameof(ProposalState.Settle), log, (ref s) => s.Settle(log, concernsSession)),
    ];

    private static readonly Step[] Steps = [.. Explore()];

    private delegate void Command(ref ProposalState state);

    private delegate object? Transition(ref ProposalState state);

    private static IEnumerable<ProposalState> States => Steps.Select(step => step.From).Distinct();

    private static IEnumerable<Step> Legal => Steps.Where(step => step.Result is not InvariantViolationException);

    private static string Page => File.ReadAllText(Path.Combine(Repository.Root, "docs", "internals", "proposals.md"));

    [Fact]
    public void The_search_must_cover_every_phase_and_every_method_that_changes_the_state()
    {
        IEnumerable<string> transitions = typeof(ProposalState)
            .GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Where(method => !method.IsSpecialName && !method.IsDefined(typeof(IsReadOnlyAttribute)))
            .Select(method => method.Name);

        Assert.Equal(transitions.Order(), Events.Select(e => e.Name).Distinct().Order());
        Assert.Equal(Enum.GetValues<ProposalPhase>(), States.Select(state => state.Phase).Distinct().Order());
    }

    [Fact]
    public void An_event_must_be_legal_exactly_in_its_phases_and_otherwise_change_nothing() => Assert.All(Steps, step =>
    {
        bool isWithLeader = step.From.Phase is Forwarded or InDoubt or Fenced or Found or FoundInDoubt;
        bool isLegal = step.Event.Name switch
        {
            nameof(ProposalState.Cancel) => true,
            nameof(ProposalState.OnRefused) => step.From.Phase == InLog,
            nameof(ProposalState.TryDoubt) => step.From.Phase is InLog or InDoubt,
            nameof(ProposalState.OnFound) => isWithLeader && step.From.IsTracked,
            nameof(ProposalState.OnLeaderAnswer) or nameof(ProposalState.Settle) => isWithLeader,
            _ => step.From.Phase is Waiting or Withdrawn,
        };

        Assert.Equal(isLegal, step.Result is not InvariantViolationException);
        Assert.True(isLegal || step.From.Equals(step.To));
    });

    [Fact]
    public void A_proposal_must_leave_only_from_the_queue() => Assert.All(
        Legal.Where(step => step.Event.Name is nameof(ProposalState.TryAppend) or nameof(ProposalState.TryForward)),
        step => Assert.Equal((step.From.Phase == Waiting, step.From.Phase == Waiting), (step.Result is true, step.To.MayBeInLog)));

    [Fact]
    public void A_proposal_must_return_exactly_if_no_log_can_commit_it() => Assert.All(Legal.Where(step => step.From.MayBeInLog), step =>
    {
        bool isInNoLog = !step.From.IsFound && step.Event.Argument switch
        {
            LogEvidence log => step.From.IsTracked && log.IsSearched
                && (log.IsTermOver || (log.IsPastBarrier && step.From.Phase == Fenced)),
            NotLeader or ProposalRefused { Code: RefusalCode.Stopping } => true,
            ProposalRefused { Code: RefusalCode.TermChanged or RefusalCode.StreamFailed } => step.From.IsTracked,
            _ => step.Event.Name == nameof(ProposalState.OnRefused),
        };

        Assert.Equal(isInNoLog, !step.To.MayBeInLog);
    });

    [Fact]
    public void A_lost_proposal_must_be_retried_unless_a_later_one_is_committed() => Assert.All(
        Legal.Where(step => step.Event.Argument is LogEvidence && !step.To.MayBeInLog),
        step => Assert.Equal(step.Event.Argument is LogEvidence { IsOvertaken: true } ? typeof(NotLeader) : null, step.Result?.GetType()));

    [Fact]
    public void Not_applied_must_be_said_only_if_it_is_certain()
    {
        Assert.All(States, state =>
        {
            bool isCertain = state.Phase is Waiting or Withdrawn;
            Assert.Equal(isCertain, SaysNotApplied(state.AtTimeout(Redirect)));
            Assert.Equal(isCertain, SaysNotApplied(state.AtStop("stopped", RefusalCode.Stopping)));
        });
        Assert.All(Legal.Where(step => step.Result is ProposalAnswer answer && SaysNotApplied(answer)), s => Assert.False(s.To.MayBeInLog));
        Assert.All(
            Legal.Where(step => step is { From.IsFound: true, Result: true }),
            step => Assert.False(SaysNotApplied((ProposalAnswer)step.Event.Argument!)));
    }

    [Fact]
    public void A_cancellation_must_take_effect_at_once_or_when_the_proposal_returns()
    {
        ProposalState[] cancelled = [.. Legal.Where(step => step.Event.Name == nameof(ProposalState.Cancel)).Select(step => step.To)];
        HashSet<ProposalState> known = [.. cancelled];

        Assert.DoesNotContain(cancelled, state => state.Phase == Waiting);
        Assert.All(Legal.Where(step => known.Contains(step.From)), step => Assert.Contains(step.To, known));
        Assert.All(States.Where(state => state.Phase == Withdrawn), state => Assert.Contains(state, known));
    }

    [Fact]
    public void The_local_result_must_be_given_only_for_a_found_entry_that_cannot_be_skipped() => Assert.All(Legal, step =>
    {
        bool isFinal = step.From.IsFound
            && step.Event.Argument is LogEvidence { IsPastBarrier: true, CanFindOut: true, HasLateSkip: false };

        Assert.Equal(isFinal, step.From.Phase != Confirmed && step.To.Phase == Confirmed);
        Assert.Equal(isFinal && step.Event.Argument is LogEvidence { Applied: not null }, step.Result is ProposalCommitted);
    });

    [Fact]
    public void Final_phases_must_stay() =>
        Assert.All(Steps.Where(step => step.From.Phase is Withdrawn or Confirmed), step => Assert.Equal(step.From.Phase, step.To.Phase));

    [Fact]
    public void Only_a_tracked_proposal_may_be_in_doubt_and_a_timeout_must_give_its_reason() => Assert.All(States, state =>
    {
        Assert.True(state.IsTracked || state.Phase is Waiting or Withdrawn or InLog or Forwarded);
        bool givesReason = state.AtTimeout(Redirect) is CommittedNotApplied
            or OutcomeUnknown { Reason: "doubt" or "it is committed, but its leader has restarted" };
        Assert.Equal(state.Phase is InDoubt or Fenced or FoundInDoubt, givesReason);
        Assert.Equal(givesReason, state.HasDoubt);
    });

    [Fact]
    public void The_diagram_must_have_exactly_the_transitions_of_the_type()
    {
        IEnumerable<string> drawn =
            from Match arrow in Regex.Matches(Page, @"^\s+(\w+ --> \w+): (.+?)\s*$", RegexOptions.Multiline)
            from name in arrow.Groups[2].Value.Split(", ")
            select $"{arrow.Groups[1].Value}: {name}";

        // The page says in words that a cancelled proposal which returns is withdrawn at once.
        IEnumerable<string> real =
            from step in Legal
            where step.From.Phase != step.To.Phase
            let to = step.From.MayBeInLog && step.To.Phase == Withdrawn ? Waiting : step.To.Phase
            select $"{step.From.Phase} --> {to}: {step.Event.Name}";

        Assert.Equal(real.Distinct().Order(), drawn.Order());
    }

    [Fact]
    public void The_table_must_have_exactly_the_phases_of_the_type() => Assert.Equal(
        Enum.GetNames<ProposalPhase>(),
        Regex.Matches(Page, @"^\| \*\*(\w+)\*\* \|", RegexOptions.Multiline).Select(row => row.Groups[1].Value));

    private static bool SaysNotApplied(ProposalAnswer answer) =>
        answer is NotLeader or Overloaded or ProposalRefused { Code: not RefusalCode.SessionResultForgotten };

    private static LogEvidence Evidence(int bits)
    {
        return new(Bit(0), Bit(1), Bit(2), Bit(3), Bit(4), Bit(5), Bit(6) ? Committed : null);

        bool Bit(int number) => (bits & (1 << number)) != 0;
    }

    private static Event Of(string name, Command command) => new(name, null, (ref state) =>
    {
        command(ref state);
        return null;
    });

    private static IEnumerable<Step> Explore()
    {
        HashSet<ProposalState> seen = [default, new ProposalState { IsTracked = true }];
        Queue<ProposalState> open = new(seen);
        while (open.TryDequeue(out ProposalState from))
        {
            foreach (Step step in Events.Select(e => Apply(from, e)))
            {
                yield return step;
                if (seen.Add(step.To))
                {
                    open.Enqueue(step.To);
                }
            }
        }
    }

    private static Step Apply(ProposalState from, Event e)
    {
        ProposalState to = from;
        try
        {
            object? result = e.Apply(ref to);
            return new Step(from, e, to, result);
        }
        catch (InvariantViolationException illegal)
        {
            return new Step(from, e, to, illegal);
        }
    }

    private sealed record Event(string Name, object? Argument, Transition Apply);

    private sealed record Step(ProposalState From, Event Event, ProposalState To, object? Result)
    {
        public override string ToString() =>
            $"{From.Phase} (tracked: {From.IsTracked}), {Event.Name}({Event.Argument}): {To.Phase}, returns {Result}";
    }
}
