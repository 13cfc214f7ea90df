using System.Diagnostics;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Fills one page after the other, and checks each twice: soon after its last write, and before it drops it.</summary>
internal sealed class Writer(SoakNodes nodes, Pages pages, Traffic traffic, WriterKind kind, string path, SoakOptions options)
{
    private const int WritesPerTimer = 5;

    private readonly List<(Page Page, Write First)> _written = [];
    private long _lastNumber;

    // An account stays on a node for a page, because every move costs a recovery or a refused write.
    private int _home;

    public async Task RunAsync(CancellationToken end)
    {
        // Otherwise all writers would send, check and drop at the same moments.
        await Task.Delay(SoakOptions.PageTime * Random.Shared.NextDouble(), CancellationToken.None);
        using PeriodicTimer pace = new(options.Pace);
        while (!end.IsCancellationRequested)
        {
            Page page = await OpenAsync();
            _written.Add((page, await WriteAsync(page, pace)));
            for (int count = 1; count < options.WritesPerPage && !end.IsCancellationRequested; count++)
            {
                await WriteAsync(page, pace);
            }

            if (_written.Count > 1)
            {
                await CheckAsync(_written[^2].Page);
            }

            if (_written.Count > options.KeptPages)
            {
                await DropAsync(_written[0].Page, _written[0].First);
                _written.RemoveAt(0);
            }
        }
    }

    /// <summary>After the run, while all nodes are up.</summary>
    public async Task CheckEverywhereAsync()
    {
        foreach ((Page page, int node) in _written.SelectMany(written => SoakNodes.All.Select(node => (written.Page, node))))
        {
            await CheckAsync(page, node);
        }
    }

    private async Task<Page> OpenAsync()
    {
        _home = nodes.Any();
        Page page = pages.Add(id => kind switch
        {
            WriterKind.Account => new Page(id, path, Reader.LastingQuery, Reader.MovingQuery),
            WriterKind.Guests => new Page(id, $"{path}{id}", Reader.DurableReader),
            _ => new Page(id, path, Reader.DurableReader),
        });
        if (kind == WriterKind.Guests)
        {
            await nodes.CallAsync(HttpMethod.Put, page.Owner);
        }

        return page;
    }

    private async Task<Write> WriteAsync(Page page, PeriodicTimer pace)
    {
        await pace.WaitForNextTickAsync();
        long began = Stopwatch.GetTimestamp();
        Write write = Begin(page);
        WebReply reply = await SoakNodes.RetryAsync(kind == WriterKind.Account ? AskAccountAsync : () => SendAsync(write), write.Path);
        page.Model.Acknowledge(write.Number, reply.As<int>());
        traffic.Record(Stopwatch.GetTimestamp() - began, hasKey: write.Key is not null);
        return write;

        async Task<WebReply?> AskAccountAsync()
        {
            WebReply? answer = await nodes.TryCallAsync(_home, HttpMethod.Post, write.Path);
            if (answer is null)
            {
                // It has no idempotency keys, so the next attempt is another write.
                (write, _home) = (Begin(page), nodes.Any());
            }

            return answer;
        }
    }

    private Write Begin(Page page)
    {
        // Unique among all writers, since timers have the number as their key.
        long number = (page.Id << 32) + ++_lastNumber;
        bool setsTimer = kind != WriterKind.Account && _lastNumber % WritesPerTimer == 0;
        page.Model.Begin(number, setsTimer);
        string timer = setsTimer ? $"&timer={Random.Shared.Next(1, 5000)}" : "";
        string? key = kind == WriterKind.Account ? null : $"{Guid.NewGuid()}";
        return new Write(number, $"{page.Path}/{number}?bytes={Random.Shared.Next(2 * options.MeanBytes)}{timer}", key);
    }

    private Task<WebReply?> SendAsync(Write write) => nodes.TryCallAsync(nodes.Any(), HttpMethod.Post, write.Path, write.Key);

    private Task CheckAsync(Page page, int? node = null) => SoakNodes.UntilAsync(
        async () => page.Check((await nodes.CallAsync(HttpMethod.Get, page.Path, node)).As<long[]>()),
        missing => missing is null,
        $"timers and readers have completed {page.Path}");

    private async Task DropAsync(Page page, Write first)
    {
        if (first.Key is not null)
        {
            // The key must have survived the faults since then.
            page.Model.Acknowledge(first.Number, (await SoakNodes.RetryAsync(() => SendAsync(first), first.Path)).As<int>());
        }

        await CheckAsync(page);
        await SoakNodes.RetryAsync(
            async () =>
            {
                WebReply? reply = await nodes.TryCallAsync(_home, HttpMethod.Delete, kind == WriterKind.Guests ? page.Owner : page.Path);
                _home = nodes.Any();
                return reply;
            },
            $"DELETE {page.Path}");
        pages.Remove(page);
    }

    private sealed record Write(long Number, string Path, string? Key);
}
