namespace RaftActors;

/// <summary>Passes a record or a range of keys to a static lambda. Neither a closure nor a tuple can hold spans.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal readonly ref struct SpanArguments(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int limit = 0)
{
    public ReadOnlySpan<byte> First { get; } = first;

    public ReadOnlySpan<byte> Second { get; } = second;

    public int Limit { get; } = limit;
}
