using RaftActors.Features.Commands;

namespace RaftActors.Internal.Subscriptions;

/// <summary>Consecutive applied entries of a typed stream. The subscriber's thread picks out the commands.</summary>
/// <param name="Batches">They hold the entries, and perhaps more at both ends.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Ineffective">The entries among them that took no effect, ascending.</param>
internal sealed record CommandPage(IReadOnlyList<EntryBatch> Batches, LogIndex First, LogIndex Last, List<long> Ineffective)
{
    public IEnumerable<(LogIndex Index, CommandEnvelope Entry)> Commands() =>
        Entries().Select(entry => (entry.Id.Index, CommandEnvelope.Read(entry.Data)));

    /// <summary>The entries of the commands that took effect.</summary>
    public IEnumerable<LogEntry> Entries() =>
        from batch in Batches
        from entry in batch
        let index = entry.Id.Index
        where entry.Kind == EntryKind.Normal && index >= First && index <= Last && Ineffective.BinarySearch(index.Value) < 0
        select entry;
}
