using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>The pages that exist, so that events find theirs. Thread-safe.</summary>
internal sealed class Pages
{
    private readonly ConcurrentDictionary<long, Page> _pages = new();
    private long _lastId;

    public Page Add(Func<long, Page> create) => _pages.GetOrAdd(Interlocked.Increment(ref _lastId), create);

    public void Remove(Page page) => _pages.TryRemove(page.Id, out _);

    /// <summary>Ignores the events of dropped pages, which a durable reader may repeat.</summary>
    public void Deliver(Reader reader, long page, long number, int place) =>
        _pages.GetValueOrDefault(page)?.Deliver(reader, new Booked(number, place));

    /// <summary>Starts the web server to which the durable readers publish. As a host, it also handles Ctrl+C.</summary>
    public async Task<WebApplication> ListenAsync(string url)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([$"--urls={url}", "--hostBuilder:reloadConfigOnChange=false"]);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        WebApplication app = builder.Build();
        app.MapPost("/{page}/{number}/{place}", (long page, long number, int place) => Deliver(Reader.DurableReader, page, number, place));
        await app.StartAsync();
        return app;
    }
}
