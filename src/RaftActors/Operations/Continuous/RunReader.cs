using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Log;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Reads a member's committed entries in the portions that a log file stores together, which are called runs.</summary>
internal sealed class RunReader(BackedUpMember member)
{
    /// <summary>The approximate size of the entries that are read, compressed and stored together as one run of a log file.</summary>
    private const int MaxRunBytes = 1 << 20;

    /// <summary>
    /// Reads about <see cref="MaxRunBytes"/> of the committed entries after an index: from the tail, or from the member's log if the tail
    /// lacks them. The result is empty if they cannot be read now.
    /// </summary>
    public async Task<List<EntryBatch>> ReadAsync(LogIndex after)
    {
        (IReadOnlyList<EntryBatch> found, LogIndex last) = member.Tail.Read(after, MaxRunBytes);
        if (found.Count == 0)
        {
            PendingLogPage request = new(after.Next, member.Position.Last, MaxRunBytes);
            TimeSpan timeout = member.Link.Settings.ClientTimeout;
            found = await member.Stream.AskAsync(request, timeout, CancellationToken.None).ConfigureAwait(false);
            last = member.Position.Last;
        }

        return JoinBatches(found, after, LogIndex.Min(last, member.Position.Last));
    }

    /// <summary>
    /// Cuts the consecutive entries after one index up to another out of these batches, and joins them into as few batches as possible. It
    /// stops at the first entry that is missing.
    /// </summary>
    private List<EntryBatch> JoinBatches(IReadOnlyList<EntryBatch> found, LogIndex after, LogIndex last)
    {
        List<EntryBatch> batches = [];
        BatchJoiner joiner = BatchJoiner.For(member.Link.Settings);
        for (int i = 0; i < found.Count && after < last && found[i].FirstIndex <= after.Next; i++)
        {
            // A batch that was committed in part may have been replaced from there on by the next one.
            LogIndex end = LogIndex.Min(found[i].LastIndex, last);
            if (i + 1 < found.Count)
            {
                end = LogIndex.Min(end, found[i + 1].FirstIndex.Previous);
            }

            if (end <= after)
            {
                continue;
            }

            EntryBatch batch = found[i].Slice(after.Next, end);
            if (!joiner.TryAdd(batch))
            {
                batches.Add(joiner.Take());
                joiner.TryAdd(batch);
            }

            after = end;
        }

        return joiner.Count == 0 ? batches : [.. batches, joiner.Take()];
    }
}
