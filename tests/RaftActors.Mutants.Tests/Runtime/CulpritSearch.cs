namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Finds the mutants that fail one life alone, by repeating that life with groups of them.</summary>
/// <param name="suspects">The life has failed with all of them switched on, and has passed with none.</param>
/// <param name="live">Runs the life with a group of mutants. Returns null if it passes.</param>
/// <param name="isCaught">Whether another life has caught a mutant meanwhile. It is then left out.</param>
internal sealed class CulpritSearch(
    RuntimeMutant[] suspects, Func<RuntimeMutant[], Task<LifeFailure?>> live, Predicate<RuntimeMutant> isCaught)
{
    private readonly List<RuntimeMutant> _undecided = [.. suspects];

    /// <summary>The groups shrink while they fail and grow while they pass, so that each holds about one culprit.</summary>
    /// <param name="failureWithAll">How the life has failed with all suspects.</param>
    public async IAsyncEnumerable<Culprit> FindAsync(LifeFailure failureWithAll)
    {
        RuntimeMutant[] group = suspects;
        LifeFailure? failure = failureWithAll;
        while (true)
        {
            if (failure is null)
            {
                _undecided.RemoveAll(group.Contains);
            }
            else if (await NarrowDownAsync(group, failure) is { } culprit)
            {
                yield return culprit;
            }

            _undecided.RemoveAll(isCaught);
            if (_undecided.Count == 0)
            {
                yield break;
            }

            int size = failure is null ? group.Length * 2 : Math.Max(1, group.Length / 2);
            group = [.. _undecided.Take(size)];
            failure = await live(group);
        }
    }

    /// <summary>Those of a group that are known to break the same rule, or else half of it. The choice only saves time.</summary>
    private static RuntimeMutant[] LikeliestOf(RuntimeMutant[] group, LifeFailure failure)
    {
        RuntimeMutant[] known = Array.FindAll(group, mutant => mutant.Killer is Killer.Plan plan && plan.Rules.Any(failure.Breaks));
        return known.Length > 0 && known.Length < group.Length ? known : group[..(group.Length / 2)];
    }

    /// <summary>Bisects a failed group down to one mutant. That decides this mutant, and the parts that have passed on the way.</summary>
    /// <returns>Null if the life passes with that mutant alone, because it takes several to fail it.</returns>
    private async Task<Culprit?> NarrowDownAsync(RuntimeMutant[] group, LifeFailure failure)
    {
        bool hasRunGroup = true;
        while (group.Length > 1)
        {
            RuntimeMutant[] part = LikeliestOf(group, failure);
            if (await live(part) is { } failureOfPart)
            {
                group = part;
                failure = failureOfPart;
                hasRunGroup = true;
            }
            else
            {
                _undecided.RemoveAll(part.Contains);
                group = [.. group.Except(part)];
                hasRunGroup = false;
            }
        }

        _undecided.Remove(group[0]);
        LifeFailure? failureAlone = hasRunGroup ? failure : await live(group);
        return failureAlone is null ? null : new Culprit(group[0], failureAlone);
    }

    /// <summary>A mutant, and how the life fails with it alone.</summary>
    internal sealed record Culprit(RuntimeMutant Mutant, LifeFailure Failure);
}
