namespace RaftActors.Internal.Members;

/// <summary>Finds out since when a position has stood still although work was waiting.</summary>
internal sealed class Backlog
{
    private long _position;
    private TimeSpan? _since;

    /// <summary>Returns that time; null if nothing waits.</summary>
    public TimeSpan? Note(long position, bool hasWork, TimeSpan now)
    {
        _since = !hasWork ? null : position == _position ? _since ?? now : now;
        _position = position;
        return _since;
    }
}
