namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// Decides which commands carry an idempotency key instead of waiting for a session. A session costs one write to open and two to expire; a
/// key costs memory for its retention. So a stream that is written now and then needs no session, and a busy one only few keys.
/// </summary>
internal sealed class KeyedStart
{
    /// <summary>The most commands that get an idempotency key in one <see cref="Period"/>. Further ones wait for a session.</summary>
    public const int MaxKeys = 16;

    /// <summary>
    /// The length of the time window in which at most <see cref="MaxKeys"/> commands get an idempotency key instead of waiting for a
    /// session.
    /// </summary>
    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    /// <summary>
    /// When the current period ends, within which only a limited number of commands get an idempotency key. The first command after that
    /// begins a new period.
    /// </summary>
    private TimeSpan _periodEnd = TimeSpan.MinValue;

    /// <summary>
    /// How many commands have got an idempotency key, instead of waiting for a session, in the current period of one minute.
    /// </summary>
    private int _keys;

    /// <summary>
    /// Until when a session is worth opening although no command waits for one; null if it is not. It is set from the second command of a
    /// period on, which shows that the client is busy.
    /// </summary>
    public TimeSpan? SessionWantedUntil { get; set; }

    /// <summary>
    /// Decides about a command that arrives while there is no session. Returns true if it gets an idempotency key, and false if the
    /// period's keys are used up.
    /// </summary>
    public bool TryTake(RetryableCall command, TimeSpan now)
    {
        if (now >= _periodEnd)
        {
            _periodEnd = now + Period;
            _keys = 0;
        }

        if (_keys == MaxKeys)
        {
            return false;
        }

        _keys++;
        SessionWantedUntil = _keys > 1 ? command.Deadline : null;
        return true;
    }
}
