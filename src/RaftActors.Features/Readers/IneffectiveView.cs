namespace RaftActors.Features.Readers;

/// <summary>The <see cref="IneffectiveEntries"/> at one moment. Immutable.</summary>
internal sealed class IneffectiveView(ReadOnlyMemory<long> indexes, LogIndex knownAfter)
{
    /// <summary>They are complete after this index.</summary>
    public LogIndex KnownAfter => knownAfter;

    /// <summary>Those in a range, ascending.</summary>
    public List<long> Within(LogIndex first, LogIndex last) => [.. indexes.Span[CountUpTo(first.Previous)..CountUpTo(last)]];

    public int CountUpTo(LogIndex index) => indexes.Span.BinarySearch(index.Value) is var found && found < 0 ? ~found : found + 1;

    public void Write(BinaryWriter to) => IneffectiveEntries.Write(to, knownAfter.Value, indexes.Span);
}
