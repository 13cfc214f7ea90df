using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Consecutive applied entries of a typed stream. The subscriber's thread picks out the commands.</summary>
/// <param name="Batches">They hold the entries, and perhaps more at both ends.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Ineffective">The entries among them that took no effect, ascending.</param>
internal sealed record CommandPage(IReadOnlyList<EntryBatch> Batches, LogIndex First, LogIndex Last, List<long> Ineffective)
{
    /// <summary>A page ends with the entry that reaches this size.</summary>
    public const int MaxBytes = 256 * 1024;

    /// <summary>The events by the index of their command; null if the stream has none, or they were not asked for.</summary>
    public Dictionary<long, CommandEvents>? Events { get; init; }

    /// <summary>Where the log continues, if the position before this page lies in a gap and so belongs to a lost history.</summary>
    public LogIndex? GapEnd =>
        Batches.FirstOrDefault(batch => First.Previous >= batch.FirstIndex && First.Previous < batch.FirstEntryIndex)?.FirstEntryIndex;

    /// <summary>Also one that took no effect.</summary>
    public bool HasAnyCommand => Batches.SelectMany(static batch => batch).Any(entry =>
        entry.Kind == EntryKind.Normal && entry.Id.Index >= First && entry.Id.Index <= Last && CommandEnvelope.HasCommand(entry.Data));

    public IEnumerable<AppliedEntry> Commands() =>
        from entry in Entries()
        let events = Events?.GetValueOrDefault(entry.Id.Index.Value)
        select new AppliedEntry(entry.Id.Index, CommandEnvelope.WithoutSeed(entry.Data), events?.Both);

    /// <summary>The entries of the commands that took effect. An operator's change is not a command that subscribers could read.</summary>
    public IEnumerable<LogEntry> Entries() =>
        from batch in Batches
        from entry in batch
        let index = entry.Id.Index
        where entry.Kind == EntryKind.Normal && index >= First && index <= Last && Ineffective.BinarySearch(index.Value) < 0
        where !OperatorChange.IsIn(entry.Data)
        select entry;
}
