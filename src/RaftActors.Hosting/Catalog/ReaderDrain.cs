using RaftActors.Hosting.Leaders;
using RaftActors.Hosting.Problems;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>Waits until the durable readers of a catalog's stream have handled its commands, wherever they run.</summary>
internal sealed class ReaderDrain
{
    /// <summary>Handlers may write to their stream, so it stays open. A steady writer must not put off its deletion for ever.</summary>
    private const int MaxRounds = 3;

    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(2);

    private readonly CatalogLink _catalog;
    private readonly uint _id;
    private readonly Dictionary<string, long> _reached = new(StringComparer.Ordinal);
    private uint? _leader;
    private TimeSpan _movedAt;

    private ReaderDrain(CatalogLink catalog, uint id) => (_catalog, _id, _movedAt) = (catalog, id, catalog.Now);

    /// <exception cref="TimeoutException">No reader that is behind has handled anything for the catalog's timeout.</exception>
    public static async Task WaitAsync(CatalogLink catalog, uint id, CancellationToken cancellationToken)
    {
        using IDisposable? own = ReaderMeasure.ExcuseCaller(new StreamId(id));
        ReaderDrain drain = new(catalog, id);
        long? target = long.MinValue;
        for (int round = 0; round <= MaxRounds && target is { } index; round++)
        {
            target = await drain.ReachAsync(index, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until all readers are at that index. Returns the stream's end by then, or null if they are there too.</summary>
    private async Task<long?> ReachAsync(long target, CancellationToken cancellationToken)
    {
        for (int poll = 1; _catalog.View.State is var state && state.Find(_id) is { } stream; poll++)
        {
            ReaderPositions? answer = await AskAsync(state, stream).WaitAsync(cancellationToken).ConfigureAwait(false);
            var behind = answer?.Readers.Where(reader => reader.Position < target).ToArray() ?? [];
            if (answer is not null && behind is [])
            {
                _movedAt = _catalog.Now;
                return answer.Readers.Any(reader => reader.Position < answer.Applied) ? answer.Applied : null;
            }

            foreach (var reader in behind.Where(reader => reader.Position > _reached.GetValueOrDefault(reader.Name)))
            {
                (_reached[reader.Name], _movedAt) = (reader.Position, _catalog.Now);
            }

            if (_catalog.Now - _movedAt >= _catalog.Options.Timeout)
            {
                throw NoProgress(stream, behind);
            }

            TimeSpan pause = MinInterval * poll < MaxInterval ? MinInterval * poll : MaxInterval;
            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
        }

        return null;
    }

    private Exception NoProgress(Placement stream, (string Name, long Position, string Failure)[] behind)
    {
        IEnumerable<string> reasons = behind.Select(reader => $"reader '{reader.Name}' has handled nothing after entry "
            + $"{Math.Max(0, reader.Position)}{(reader.Failure.Length > 0 ? $" ({reader.Failure})" : "")}");
        string why = behind is [] ? "it has no leader that serves" : string.Join("; ", reasons);
        return Problem.Own(new TimeoutException(
            $"Stream '{stream.Name}' of catalog '{_catalog.Name}' was not deleted, because its readers have made no progress for "
            + $"{_catalog.Options.Timeout.TotalSeconds:0.#} s: {why}. "
            + "Repeat the call, or drop what they have not read with ForceDeleteAsync."));
    }

    /// <summary>
    /// Asks the node that has answered for all readers last time, or else all holders. A reader that the leader lacks runs on another
    /// member. Null if none has answered.
    /// </summary>
    private async Task<ReaderPositions?> AskAsync(CatalogState state, Placement stream)
    {
        uint[] nodes = _leader is { } known && stream.IsHeldBy(known) ? [known] : [.. stream.Holders];
        _leader = null;
        ReaderPositions? merged = null;
        List<(string Name, long Position, string Failure)> readers =
            [.. _catalog.KnownReaders.Where(reader => stream.IsHeldBy(reader.Node.Value)).Select(reader => (reader.Name, -1L, ""))];
        await foreach (var asked in Task.WhenEach(nodes.Select(AskNodeAsync)).ConfigureAwait(false))
        {
            (uint node, ReaderPositions? answer) = await asked.ConfigureAwait(false);
            if (answer is null)
            {
                continue;
            }

            readers = [.. answer.Readers.Concat(readers).OrderByDescending(r => r.Position).DistinctBy(r => r.Name)];
            bool isFirst = merged is null;
            merged = new ReaderPositions(Math.Max(answer.Applied, merged?.Applied ?? 0), readers);
            if (readers.TrueForAll(reader => reader.Position >= 0))
            {
                _leader = isFirst ? node : null;
                break;
            }
        }

        return merged;

        async Task<(uint, ReaderPositions?)> AskNodeAsync(uint node) =>
            (node, await _catalog.AskReadersAsync(state.Nodes[node], _id, AnswerWithin).ConfigureAwait(false));
    }
}
