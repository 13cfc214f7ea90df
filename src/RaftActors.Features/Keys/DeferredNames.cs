namespace RaftActors.Features.Keys;

/// <summary>
/// The newest keys of a busy table on disk, whose names are not in its index yet. Written one by one, each random name would rewrite a
/// page of the B-tree. So they wait here, and are written in sorted runs, of which several names share a page.
/// </summary>
/// <param name="index">Gets the names.</param>
/// <param name="first">The number of the oldest key whose name it may lack.</param>
internal sealed class DeferredNames(KeyNames index, long first)
{
    private Dictionary<string, long> _numbers = new(StringComparer.Ordinal);
    private Queue<string>? _run;
    private long _runEnd;
    private long _end = first;

    /// <summary>The index has the names of all keys before this one.</summary>
    public long First { get; private set; } = first;

    public long Count => _end - First;

    /// <summary>The number of the key's latest use, which may have expired.</summary>
    public long? Find(string key) => _numbers.TryGetValue(key, out long number) ? number : null;

    /// <summary>For the next number.</summary>
    public void Add(string key) => _numbers[key] = _end++;

    /// <summary>Writes the name of the next number at once. Only while none is deferred.</summary>
    public void WriteNow(string key) => index.Add(key, (First = ++_end) - 1);

    /// <summary>Continues the run under way, or begins one if at least <paramref name="minRun"/> names wait.</summary>
    /// <param name="limit">How many names to write at most.</param>
    /// <param name="minRun">At least 1.</param>
    /// <param name="oldest">Keys before this number have expired, and need no name.</param>
    public void Write(long limit, long minRun, long oldest)
    {
        if (_run is null && Count >= minRun)
        {
            string[] keys = [.. _numbers.Keys];
            keys.AsSpan().Sort(string.CompareOrdinal);
            (_run, _runEnd) = (new(keys), _end);
        }

        for (; _run is not null && limit > 0 && _run.TryDequeue(out string? key); limit--)
        {
            // A key that has expired and been used again since the run began belongs to the next one.
            if (_numbers[key] < _runEnd && _numbers.Remove(key, out long number) && number >= oldest)
            {
                index.Add(key, number);
            }
        }

        if (_run is { Count: 0 })
        {
            (_run, First) = (null, _runEnd);
            _numbers = Count == 0 ? new(StringComparer.Ordinal) : _numbers;
        }
    }
}
