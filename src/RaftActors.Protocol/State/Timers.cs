namespace RaftActors.Protocol;

/// <summary>
/// Starts and stops the core's timers through effects; the runtime runs them. Each start gets a generation number, so that a late tick of
/// an earlier start is recognized and ignored.
/// </summary>
internal sealed class Timers
{
    /// <summary>The effects of the current step, shared with <see cref="RaftState"/>. Starts and stops of timers are added to it.</summary>
    private readonly List<Effect> _effects;

    /// <summary>
    /// The generation (sequence number) of the latest start of each running timer; a tick with another one is stale. A timer that has
    /// elapsed or was stopped has no item.
    /// </summary>
    private readonly Dictionary<RaftTimer, long> _running = [];

    /// <summary>
    /// The generation number of the most recent start of any timer. Each start takes the next number, and its tick carries it, so that a
    /// tick of an earlier start can be ignored.
    /// </summary>
    private long _generation;

    public Timers(List<Effect> effects) => _effects = effects;

    /// <summary>
    /// Asks the runtime to start a timer. If the timer is running already, the tick of its earlier start will be ignored.
    /// </summary>
    public void Start(RaftTimer timer, TimeSpan after)
    {
        _generation++;
        _running[timer] = _generation;
        _effects.Add(new Effect.StartTimer(timer, _generation, after));
    }

    /// <summary>True from a start until the timer has run out or is stopped.</summary>
    public bool IsRunning(RaftTimer timer) => _running.ContainsKey(timer);

    /// <summary>Stops a timer; nothing happens when it does not run.</summary>
    public void Stop(RaftTimer timer)
    {
        if (_running.Remove(timer))
        {
            _effects.Add(new Effect.StopTimer(timer));
        }
    }

    /// <summary>Accepts a tick if it belongs to the timer's latest start, and marks the timer as no longer running.</summary>
    /// <returns>False for a stale tick of a timer that was stopped or restarted since; the caller ignores it.</returns>
    public bool TryAcceptTick(RaftTimer timer, long generation)
    {
        if (!_running.TryGetValue(timer, out long current) || current != generation)
        {
            return false;
        }

        _running.Remove(timer);
        return true;
    }
}
