using RaftActors.Features.Answers;
using RaftActors.Features.Commands;
using RaftActors.Features.Skips;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Features;

/// <summary>
/// The replicated features of one member as a deterministic machine. Like <see cref="RaftCore"/>, which it reads but never changes, it
/// takes one input at a time and returns effects as values.
/// </summary>
internal sealed class FeatureCore
{
    private readonly FeatureContext _member;
    private readonly SkippedEntries _skips;
    private readonly AnswerLimiter _answers;

    public FeatureCore(FeatureContext member)
    {
        _member = member;
        FeatureRegistry.CreateFeatures(member);
        _skips = member.Get<SkippedEntries>();
        _answers = member.Get<AnswerLimiter>();
        Admission = new CommandAdmission(member);
    }

    /// <summary>Decides about clients' commands. They are too many to be inputs one by one.</summary>
    public CommandAdmission Admission { get; }

    /// <summary>A decision has to be carried out as soon as it is committed, so the host reports <see cref="CommitAdvanced"/>.</summary>
    public bool AwaitsCommit => _skips.AwaitsCommit || _answers.AwaitsCommit;

    /// <summary>
    /// A command has thrown, or a timer's still may. The decision takes a quorum, and may need the leader that wrote the
    /// entry, so a graceful stop waits.
    /// </summary>
    public bool AwaitsOutcomes => Get<FailureJudge>().HoldsCommands || (_member.Failure is null
        && _member.Raft.AppliedIndex < LogIndex.Min(Get<TimerFiring>().FiredUpTo, _member.Raft.LastEntry.Index));

    /// <summary>For queries; it must not be changed from outside.</summary>
    public T Get<T>()
        where T : Feature => _member.Get<T>();

    /// <summary>The features see each input in the order of <see cref="FeatureRegistry"/>; of a logged batch, only its rules.</summary>
    public void Step(Conditions conditions, IFeatureInput input)
    {
        _member.Conditions = conditions;
        if (input is TimerElapsed elapsed)
        {
            elapsed.Timer.OnElapsed(elapsed.Generation);
        }
        else if (input is not EntriesLogged logged)
        {
            Broadcast(input);
        }
        else if (_member.Rules.OnAppended(logged.Batch) is { } added)
        {
            Broadcast(new RulesLogged(logged.Batch.LastId, added));
        }

        _member.RestartIfDue();
    }

    /// <summary>False while committed entries have to wait. Otherwise the result names those that must not be applied, if any.</summary>
    public bool MayApply(EntryRun run, out SkippedEntry[]? skipped) => _skips.TryAdmit(run, out skipped);

    /// <summary>The host carries out all effects, in order, after each call.</summary>
    public FeatureEffect? TakeEffect() => _member.TakeEffect();

    private void Broadcast(IFeatureInput input)
    {
        _member.Observe(input);
        foreach (Feature feature in _member.Features)
        {
            feature.Handle(input);
        }
    }
}
