namespace RaftActors.Features.Timers;

/// <summary>
/// Passes over the due timers that cannot fire during a deployment, so that they hold up no others. It remembers how far they reach, and
/// so does not read them again for each batch. Not replicated: only the leader uses it.
/// </summary>
internal sealed class WithheldTimers
{
    /// <summary>The rest is left to the next call, because commands wait meanwhile.</summary>
    private const int MaxPassed = 4096;

    // All timers before this place are withheld.
    private TimerOrder _end;
    private object? _rules;

    /// <summary>The command that the timer is to fire; null if it has to wait, and then the reason.</summary>
    public delegate byte[]? Judge(PendingTimer timer, out string? why);

    /// <summary>Why some due timer has to wait, as of the last <see cref="Others"/>; null if none has.</summary>
    public string? Why { get; private set; }

    public void OnScheduled(TimerOrder order) => _end = order.IsBefore(_end) ? order : _end;

    /// <summary>The due timers that can fire, in order, with the commands that they are to fire.</summary>
    /// <param name="timers">All timers.</param>
    /// <param name="now">UTC ticks.</param>
    /// <param name="rules">What the verdicts depend on. All timers are judged again when it is another instance.</param>
    /// <param name="judge">Gives the verdicts.</param>
    public IEnumerable<PendingTimer> Others(TimerStorage timers, long now, object? rules, Judge judge)
    {
        if (!ReferenceEquals(rules, _rules) || timers.Earliest?.IsBefore(_end) != true)
        {
            (_rules, _end, Why) = (rules, default, null);
        }

        (int passed, bool isContiguous) = (0, true);
        foreach (PendingTimer timer in timers.Due(now, _end))
        {
            if (judge(timer, out string? why) is { } command)
            {
                isContiguous = false;
                yield return command == timer.Command ? timer : timer with { Command = command };
                continue;
            }

            (Why, _end) = (Why ?? why, isContiguous ? new(timer.Due, timer.Id + 1) : _end);
            if (++passed == MaxPassed)
            {
                yield break;
            }
        }
    }
}
