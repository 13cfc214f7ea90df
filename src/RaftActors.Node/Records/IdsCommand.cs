using System.CommandLine;
using RaftActors.Node.Migration;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary><c>raftactors persistence ids</c>: lists or ranks persistence IDs.</summary>
internal static class IdsCommand
{
    private const int DefaultRanks = 20;

    private enum Rank
    {
        Events,
        Bytes,
    }

    public static Command Create()
    {
        Option<string?> prefix = RecordOptions.Text("--prefix", "Only the IDs that begin with this text.");
        Option<Rank?> top = new("--top") { Description = "Only those with the most events, or bytes of events and snapshots." };
        Option<long?> limit = RecordOptions.Number("--limit", $"At most this many. With --top, {DefaultRanks} by default.", least: 1);
        FormatOptions format = new();
        Command command = new("ids", "List persistence IDs in order, or rank them.") { prefix, top, limit, format.Json, format.Table };
        return JournalTarget.On(command, async (parsed, journal) =>
        {
            bool withBytes = parsed.GetValue(top) == Rank.Bytes;
            int count = (int)Math.Min(parsed.GetValue(limit) ?? (parsed.GetValue(top) is null ? int.MaxValue : DefaultRanks), int.MaxValue);
            IAsyncEnumerable<IdUsage> ids = journal.IdsAsync(parsed.GetValue(prefix) ?? "", withBytes);
            ids = parsed.GetValue(top) is null
                ? ids.Take(count)
                : (await RankAsync(ids, count, withBytes).ConfigureAwait(false)).ToAsyncEnumerable();
            string[] bytes = withBytes ? ["BYTES"] : [];
            using Listing listing = new(["EVENTS", "HIGHEST", "DELETED TO", "SNAPSHOTS", .. bytes, "ID"], format.IsJson(parsed));
            await foreach (IdUsage usage in ids.ConfigureAwait(false))
            {
                Print(listing, usage, withBytes);
            }

            return ExitCode.Ok;
        });
    }

    private static async Task<IEnumerable<IdUsage>> RankAsync(IAsyncEnumerable<IdUsage> ids, int count, bool byBytes)
    {
        using MigrationProgress progress = new();
        progress.Begin("ranking persistence IDs");

        // Among equals, the first in order stays.
        PriorityQueue<IdUsage, (long Size, long Order)> best = new();
        long order = 0;
        await foreach (IdUsage usage in ids.ConfigureAwait(false))
        {
            best.Enqueue(usage, (byBytes ? usage.Bytes : usage.Events, --order));
            _ = best.Count > count && best.TryDequeue(out _, out _);
            progress.Advance(1);
        }

        return best.UnorderedItems.OrderByDescending(static item => item.Priority).Select(static item => item.Element);
    }

    private static void Print(Listing listing, IdUsage usage, bool withBytes)
    {
        (string id, long highest, long deletedTo) = usage.Stored;
        if (listing.Json is not { } json)
        {
            string[] bytes = withBytes ? [$"{usage.Bytes}"] : [];
            listing.Add([$"{usage.Events}", $"{highest}", $"{deletedTo}", $"{usage.Snapshots}", .. bytes, id]);
            return;
        }

        (string, object?)[] fields =
        [
            ("id", id), ("events", usage.Events), ("highest", highest), ("deleted_to", deletedTo), ("snapshots", usage.Snapshots),
        ];
        json.WriteLine(JsonLine.Compact.Of(withBytes ? [.. fields, ("bytes", usage.Bytes)] : fields));
    }
}
