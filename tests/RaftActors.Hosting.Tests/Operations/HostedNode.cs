using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>One node of a web application in this process, configured by an appsettings file that the tool can read too.</summary>
internal sealed class HostedNode(WebApplication app) : IAsyncDisposable
{
    private bool _isStopped;

    public ActorSystem System { get; } = app.Services.GetRequiredService<ActorSystem>();

    public string Url => app.Urls.First();

    /// <summary>Writes the settings of node <paramref name="id"/>, whose data lies in <paramref name="folder"/> too.</summary>
    public static string Configure(string folder, int id, int[] ports, string hocon = "")
    {
        string file = Path.Combine(Directory.CreateDirectory(Path.Combine(folder, $"{id}")).FullName, "appsettings.json");
        File.WriteAllText(file, JsonSerializer.Serialize(new
        {
            Raft = new
            {
                NodeId = id,
                Nodes = ports.Index().ToDictionary(p => p.Index + 1, p => $"127.0.0.1:{p.Item}"),
                DataPath = Path.Combine(folder, $"{id}", "data"),
                Hocon = hocon,
            },
        }));
        return file;
    }

    public static async Task<HostedNode> StartAsync(string settings, Action<AkkaConfigurationBuilder> streams)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(
            new WebApplicationOptions { ContentRootPath = Path.GetDirectoryName(settings) });
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("shop", akka => streams(akka.WithRaft(builder.Configuration.GetSection("Raft"))));
        WebApplication app = builder.Build();
        app.MapRaftDashboard();
        await app.StartAsync();
        return new HostedNode(app);
    }

    public async Task<RaftStream> ReadyAsync(string name)
    {
        RaftStream stream = System.GetRaftStream(name);
        await Wait.UntilAsync(async () => (await stream.GetStatusAsync()).IsReady);
        return stream;
    }

    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isStopped, true))
        {
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }
}
