namespace RaftActors.Features.Timers;

/// <summary>The timers of a state in memory.</summary>
internal sealed class TimersInMemory : TimerStorage
{
    private static readonly Comparer<PendingTimer> FiringOrder =
        Comparer<PendingTimer>.Create(static (a, b) => a.Due != b.Due ? a.Due.CompareTo(b.Due) : a.Id.CompareTo(b.Id));

    private static readonly PendingTimer Last = new(long.MaxValue, long.MaxValue, string.Empty, []);

    private readonly Dictionary<string, PendingTimer> _byKey = new(StringComparer.Ordinal);
    private readonly SortedSet<PendingTimer> _byDue = new(FiringOrder);

    public override TimerOrder? Earliest => _byDue.Min?.Order;

    public int Count => _byKey.Count;

    public PendingTimer this[string key] => _byKey[key];

    public override (TimerOrder Order, int Size)? Find(string key) =>
        _byKey.TryGetValue(key, out PendingTimer? timer) ? (timer.Order, timer.Size) : null;

    public override void Add(PendingTimer timer)
    {
        _byKey.Add(timer.Key, timer);
        _byDue.Add(timer);
    }

    public override void Remove(string key, TimerOrder order)
    {
        _byKey.Remove(key, out PendingTimer? timer);
        _byDue.Remove(timer!);
    }

    public override IEnumerable<PendingTimer> Due(long now, TimerOrder from) =>
        (from == default ? _byDue : _byDue.GetViewBetween(Last with { Id = from.Id, Due = from.Due }, Last)).TakeWhile(t => t.Due <= now);

    /// <summary>The timers as they are now, to be sorted later. Walking the tree would take many times as long as this copy.</summary>
    public Lazy<PendingTimer[]> Capture()
    {
        KeyValuePair<string, PendingTimer>[] copy = _byKey.ToArray();
        return new(() =>
        {
            PendingTimer[] timers = Array.ConvertAll(copy, static pair => pair.Value);
            Array.Sort(Array.ConvertAll(timers, static timer => (timer.Due, timer.Id)), timers);
            return timers;
        });
    }
}
