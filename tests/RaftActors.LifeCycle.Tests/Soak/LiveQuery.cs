using System.Globalization;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Follows the journal's events by their tag, and continues from its offset when the connection ends.</summary>
internal sealed class LiveQuery(SoakNodes nodes, Pages pages, Reader reader)
{
    private static readonly TimeSpan Stay = TimeSpan.FromSeconds(5);

    private long _offset;

    public async Task RunAsync(CancellationToken done)
    {
        while (true)
        {
            using CancellationTokenSource leave = CancellationTokenSource.CreateLinkedTokenSource(done);
            leave.CancelAfter(reader == Reader.MovingQuery ? Stay : Timeout.InfiniteTimeSpan);
            try
            {
                string url = nodes.UrlOf(reader == Reader.MovingQuery ? nodes.Any() : SoakNodes.Steady, $"/events?after={_offset}");
                using StreamReader lines = new(await nodes.Http.GetStreamAsync(url, leave.Token));
                while (await lines.ReadLineAsync(leave.Token) is { } line)
                {
                    Take(line);
                }
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                done.ThrowIfCancellationRequested();
                ViolationException.ThrowUnless(reader == Reader.MovingQuery, "live query failed", () => $"on the steady node: {e.Message}");
            }

            await Task.Delay(100, done);
        }
    }

    /// <param name="line">The offset, the page, the number and its place.</param>
    public void Take(string line)
    {
        long[] values = [.. line.Split(' ').Select(word => long.Parse(word, CultureInfo.InvariantCulture))];
        ViolationException.ThrowUnless(values[0] > _offset, "offset repeats", () => $"the {reader} got {values[0]} after {_offset}");
        _offset = values[0];
        pages.Deliver(reader, values[1], values[2], (int)values[3]);
    }
}
