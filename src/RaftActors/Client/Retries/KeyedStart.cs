namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// Which commands need not wait for a session, because they carry an idempotency key instead. A session costs a write to open and two to
/// expire; a key costs memory for its retention. So a stream that is written now and then needs no session, and a busy one few keys.
/// </summary>
internal sealed class KeyedStart
{
    /// <summary>In one period. Further commands wait for the session.</summary>
    public const int MaxKeys = 16;

    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private TimeSpan _periodEnd = TimeSpan.MinValue;
    private int _keys;

    /// <summary>Set from the second command of a period on: until then, a session is worth opening although nobody waits for it.</summary>
    public TimeSpan? SessionWantedUntil { get; set; }

    /// <summary>For a command that arrives while there is no session.</summary>
    public bool TryTake(Call command, TimeSpan now)
    {
        if (now >= _periodEnd)
        {
            (_periodEnd, _keys) = (now + Period, 0);
        }

        if (_keys == MaxKeys)
        {
            return false;
        }

        SessionWantedUntil = ++_keys > 1 ? command.Deadline : null;
        return true;
    }
}
