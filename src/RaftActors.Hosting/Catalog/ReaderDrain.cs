using RaftActors.Hosting.Leaders;
using RaftActors.Hosting.Problems;
using RaftActors.Internal.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>Waits until the durable readers of a catalog's stream have handled its commands, wherever it is led.</summary>
internal static class ReaderDrain
{
    /// <summary>Handlers may write to their stream, so it stays open. A steady writer must not put off its deletion for ever.</summary>
    private const int MaxRounds = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(2);

    /// <exception cref="TimeoutException">No reader that is behind has handled anything for the catalog's timeout.</exception>
    public static async Task WaitAsync(CatalogLink catalog, uint id, CancellationToken cancellationToken)
    {
        using IDisposable? own = ReaderMeasure.ExcuseCaller(new StreamId(id));
        Dictionary<string, long> reached = new(StringComparer.Ordinal);
        (long? target, int rounds, TimeSpan movedAt) = (null, 0, catalog.Now);
        while (catalog.View.State is var state && state.Find(id) is { } stream)
        {
            string why = "it has no leader that serves";
            if (await AskLeaderAsync(catalog, state, stream).WaitAsync(cancellationToken).ConfigureAwait(false) is { } answer)
            {
                if (answer.Readers.All(reader => reader.Position >= (target ?? answer.Applied)) || target is null)
                {
                    if (answer.Readers.All(reader => reader.Position >= answer.Applied) || rounds++ == MaxRounds)
                    {
                        return;
                    }

                    (target, movedAt) = (answer.Applied, catalog.Now);
                }

                var behind = answer.Readers.Where(reader => reader.Position < target).ToArray();
                foreach (var reader in behind.Where(reader => reader.Position > reached.GetValueOrDefault(reader.Name)))
                {
                    (reached[reader.Name], movedAt) = (reader.Position, catalog.Now);
                }

                why = string.Join("; ", behind.Select(reader => $"reader '{reader.Name}' has handled nothing after entry "
                    + $"{Math.Max(0, reader.Position)}{(reader.Failure.Length > 0 ? $" ({reader.Failure})" : "")}"));
            }

            if (catalog.Now - movedAt >= catalog.Options.Timeout)
            {
                throw Problem.Own(new TimeoutException(
                    $"Stream '{stream.Name}' of catalog '{catalog.Name}' was not deleted, because its readers have made no progress for "
                    + $"{catalog.Options.Timeout.TotalSeconds:0.#} s: {why}. Repeat the call, or drop what they have not read with "
                    + "ForceDeleteAsync."));
            }

            await Task.Delay(Interval, catalog.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task<ReaderPositions?> AskLeaderAsync(CatalogLink catalog, CatalogState state, Placement stream)
    {
        Task<ReaderPositions?>[] answers =
            [.. stream.Holders.Select(node => catalog.AskReadersAsync(state.Nodes[node], stream.Id, AnswerWithin))];
        await foreach (Task<ReaderPositions?> answer in Task.WhenEach(answers).ConfigureAwait(false))
        {
            if (await answer.ConfigureAwait(false) is { } found && found != ReaderPositions.Unknown)
            {
                return found;
            }
        }

        return (await Task.WhenAll(answers).ConfigureAwait(false)).FirstOrDefault(answer => answer is not null);
    }
}
