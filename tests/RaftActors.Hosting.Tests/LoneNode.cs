using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>A web application that is the only node of its streams.</summary>
internal sealed class LoneNode : IAsyncDisposable
{
    private readonly TemporaryFolder _data;
    private readonly WebApplication _app;

    private LoneNode(TemporaryFolder data, WebApplication app)
    {
        _data = data;
        _app = app;
        Client = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
    }

    public HttpClient Client { get; }

    /// <summary>Starts it and waits until it leads its stream.</summary>
    public static Task<LoneNode> StartAsync(string stream, Action<WebApplication>? map = null) => StartAsync<Counter>(stream, map);

    /// <inheritdoc cref="StartAsync(string, Action{WebApplication})"/>
    public static async Task<LoneNode> StartAsync<TMachine>(string stream, Action<WebApplication>? map = null)
        where TMachine : class
    {
        TemporaryFolder data = new();
        int port = FreePort.Next();
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("lone", akka => akka
            .WithRaft(node =>
            {
                node.NodeId = 1;
                node.Nodes["1"] = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");
                node.DataPath = data.Path;
            })
            .WithRaftStream<TMachine>(stream));
        WebApplication app = builder.Build();
        map?.Invoke(app);
        await app.StartAsync();
        LoneNode node = new(data, app);
        await Poll.UntilAsync(() => node.Stream(stream).GetStatusAsync(), s => s.IsReady);
        return node;
    }

    public RaftStream Stream(string name) => _app.Services.GetRequiredService<ActorSystem>().GetRaftStream(name);

    public RaftStream<Add, long> Counter(string name) => _app.Services.GetRequiredService<ActorSystem>().GetRaftStream<Add, long>(name);

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _app.StopAsync();
        await _app.DisposeAsync();
        _data.Dispose();
    }
}
