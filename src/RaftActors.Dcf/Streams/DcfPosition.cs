using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// How far the application is in one stream: what it was given, and what it no longer needs from the log. Outlives restarts of the stream's
/// actors. Thread-safe.
/// </summary>
internal sealed class DcfPosition(LogIndex? applied)
{
    private readonly Lock _gate = new();
    private LogIndex? _given = applied;
    private LogIndex _released = applied ?? LogIndex.Zero;

    /// <summary>The last entry that the application has, as far as it said so or was given it; null before either.</summary>
    public LogIndex? Given
    {
        get
        {
            lock (_gate)
            {
                return _given;
            }
        }
    }

    /// <summary>Up to here the log may forget: the application said that it needs nothing of it again.</summary>
    public LogIndex Released
    {
        get
        {
            lock (_gate)
            {
                return _released;
            }
        }
    }

    /// <summary>An entry is next.</summary>
    /// <returns>False for one that the application has.</returns>
    public bool TryGive(LogIndex index)
    {
        lock (_gate)
        {
            if (index <= _given)
            {
                return false;
            }

            _given = index;
            return true;
        }
    }

    /// <summary>The callback for the entry that was given last has thrown, so the application needs it again, whatever it said.</summary>
    public void TakeBack(LogIndex index)
    {
        lock (_gate)
        {
            _given = index.Previous;
            _released = LogIndex.Min(_released, index.Previous);
        }
    }

    /// <summary>The application's state is as if it had been given everything up to here.</summary>
    public void GoTo(LogIndex index)
    {
        lock (_gate)
        {
            _given = index;
        }
    }

    /// <summary>The application needs nothing up to here again.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It was not given that much.</exception>
    public void Release(LogIndex index)
    {
        lock (_gate)
        {
            LogIndex given = _given ?? LogIndex.Zero;
            if (index > given)
            {
                throw new ArgumentOutOfRangeException(nameof(index), index, $"The application has only received the entries up to {given}.");
            }

            _released = LogIndex.Max(_released, index);
        }
    }
}
