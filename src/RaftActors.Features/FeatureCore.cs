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
    /// <summary>
    /// What the member's features share: the Raft core to read, the stream's rules, the list of features and the queue of their effects.
    /// </summary>
    private readonly FeatureContext _member;

    /// <summary>
    /// The feature that knows which entries the log says to skip, such as a command that throws. Kept in a field because it is asked for
    /// each run of committed entries.
    /// </summary>
    private readonly SkippedEntries _skips;

    /// <summary>
    /// The feature that limits up to which entry callers may be answered while commands throw or are slow, so that later ones can still be
    /// skipped. Kept in a field because it is asked after each message.
    /// </summary>
    private readonly AnswerLimiter _answers;

    /// <summary>Creates all features of one member, in the order of <see cref="FeatureRegistry"/>.</summary>
    public FeatureCore(FeatureContext member)
    {
        _member = member;
        FeatureRegistry.CreateFeatures(member);
        _skips = member.Get<SkippedEntries>();
        _answers = member.Get<AnswerLimiter>();
        Admission = new CommandAdmission(member);
    }

    /// <summary>
    /// Decides whether clients' commands may enter the log. The host calls it directly, because commands are too many to be inputs one by
    /// one.
    /// </summary>
    public CommandAdmission Admission { get; }

    /// <summary>
    /// True while a feature has to act as soon as more is committed, to carry out a skip or to release answers. Only then does the host
    /// report <see cref="CommitAdvanced"/>.
    /// </summary>
    public bool AwaitsCommit => _skips.AwaitsCommit || _answers.AwaitsCommit;

    /// <summary>
    /// True while a command has thrown and it is not decided yet whether to skip it, or a fired timer's command is unapplied and so still
    /// may throw. The decision takes a quorum, and may need the leader that wrote the entry, so a graceful stop waits for it.
    /// </summary>
    public bool AwaitsOutcomes
    {
        get
        {
            if (Get<FailureJudge>().HoldsCommands)
            {
                return true;
            }

            LogIndex lastFired = LogIndex.Min(Get<TimerFiring>().FiredUpTo, _member.Raft.LastEntry.Index);
            return _member.Failure is null && _member.Raft.AppliedIndex < lastFired;
        }
    }

    /// <summary>
    /// Returns the member's feature of this type, so that the host can read it. Features are changed only through <see cref="Step"/>.
    /// </summary>
    public T Get<T>()
        where T : Feature => _member.Get<T>();

    /// <summary>
    /// Gives one input to all features, which queue their effects for <see cref="TakeEffect"/>. A timer's tick goes only to that timer. A
    /// logged batch reaches the features only if it adds rules, such as a new version or a skipped entry, so an ordinary write costs them
    /// nothing.
    /// </summary>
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

    /// <summary>
    /// Decides whether a run of committed entries may go to the state machine now; false while it has to wait. On success,
    /// <paramref name="skipped"/> names the entries in it that must not be applied, or is null if there are none.
    /// </summary>
    public bool MayApply(EntryRun run, out SkippedEntry[]? skipped) => _skips.TryAdmit(run, out skipped);

    /// <summary>
    /// Removes and returns the oldest effect that the features have queued; null if none is left. The host carries out all of them, in
    /// order, after each call.
    /// </summary>
    public FeatureEffect? TakeEffect() => _member.TakeEffect();

    /// <summary>
    /// Updates the shared context for an input, and then gives the input to each feature, in the order of <see cref="FeatureRegistry"/>.
    /// </summary>
    private void Broadcast(IFeatureInput input)
    {
        _member.Observe(input);
        foreach (Feature feature in _member.Features)
        {
            feature.Handle(input);
        }
    }
}
