namespace RaftActors.Journal.Wal;

/// <summary>The purges that wait until the segments up to a number are gone. Only on the writer's thread.</summary>
internal sealed class LogPurge
{
    private readonly List<PurgeRequest> _waiting = [];
    private ulong _upTo;

    /// <summary>Such a segment is rewritten however little of it is deleted, and its file is not used again.</summary>
    public bool Includes(ulong segment) => _waiting.Count > 0 && segment <= _upTo;

    public void Begin(PurgeRequest request, ulong upTo)
    {
        _waiting.Add(request);
        _upTo = upTo;
    }

    /// <summary>After an attempt to reclaim segments. True if there is to be another.</summary>
    /// <param name="before">The oldest segment before it.</param>
    /// <param name="oldest">The oldest segment that still has its file.</param>
    /// <param name="trouble">Why the log takes no writes, if it does not.</param>
    public bool Continues(ulong before, ulong oldest, JournalException? trouble)
    {
        if (Includes(oldest) && oldest > before)
        {
            return true;
        }

        End(Includes(oldest) ? trouble ?? new($"Segment {oldest} is being read, or cannot be removed. The node's log says which.") : null);
        return false;
    }

    public void End(JournalException? failure)
    {
        foreach (PurgeRequest request in _waiting)
        {
            if (failure is null)
            {
                request.Complete();
            }
            else
            {
                request.Fail(failure);
            }
        }

        _waiting.Clear();
    }
}
