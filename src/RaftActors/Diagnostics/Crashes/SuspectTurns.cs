namespace RaftActors.Internal.Diagnostics.Crashes;

/// <summary>
/// Keeps the last try of a suspected call apart from the node's other calls that may have killed the previous process. Otherwise a slow
/// command would be held along with a deadly one of another stream. It is a fair reader-writer lock that blocks no thread. Thread-safe.
/// </summary>
internal sealed class SuspectTurns(Action<TimeSpan, Action> schedule)
{
    /// <summary>A call that hangs must not stop the other streams, so it loses its turn when they have waited for this long.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly List<Turn> _running = [];
    private readonly List<Turn> _waiting = [];

    /// <summary>Every turn must be passed to <see cref="Leave"/>, whether or not it has begun.</summary>
    public Turn Enter(bool isAlone)
    {
        lock (_gate)
        {
            Turn turn = new(isAlone);
            _waiting.Add(turn);
            Advance();
            return turn;
        }
    }

    public void Leave(Turn turn)
    {
        lock (_gate)
        {
            _ = _running.Remove(turn) || _waiting.Remove(turn);
            Advance();
        }
    }

    private void Advance()
    {
        while (_waiting is [var next, ..] && (_running.Count == 0 || !(next.IsAlone || _running[0].IsAlone)))
        {
            _waiting.RemoveAt(0);
            _running.Add(next);
            next.Begun.SetResult();
        }

        if (_waiting is [{ HasTimeout: false } first, ..])
        {
            first.HasTimeout = true;
            Turn[] ahead = [.. _running];
            schedule(MaxWait, () => Array.ForEach(ahead, Leave));
        }
    }

    internal sealed class Turn(bool isAlone)
    {
        public bool IsAlone => isAlone;

        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Set when it becomes the first that waits.</summary>
        public bool HasTimeout { get; set; }
    }
}
