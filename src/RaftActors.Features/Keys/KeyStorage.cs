namespace RaftActors.Features.Keys;

/// <summary>Where an <see cref="IdempotencyTable"/> keeps its keys. They are numbered in the order in which they were added.</summary>
internal abstract class KeyStorage
{
    /// <summary>The number of the oldest key that has not been removed; <see cref="End"/> if there is none.</summary>
    public long First { get; protected set; }

    /// <summary>The number of the next key.</summary>
    public long End { get; protected set; }

    /// <summary>The sums of all keys that were ever added, with a time after all others.</summary>
    public KeyMark Next { get; set; } = KeyMark.OfNoKey;

    public abstract IdempotencyTable.Record? Find(string key);

    public abstract KeyMark MarkOf(long number);

    /// <summary>The key must not be in use.</summary>
    public abstract void Add(IdempotencyTable.Record record, KeyMark mark);

    public abstract void RemoveBefore(long number);
}

/// <summary>
/// A key's time, and the running sums of the keys that were added before it. The size and digest of any range of keys are the difference
/// of two marks. Only differences are equal between members.
/// </summary>
internal readonly record struct KeyMark(long Time, long BytesBefore, ulong DigestBefore)
{
    public static KeyMark OfNoKey => new(long.MaxValue, 0, 0);
}
