using System.Runtime;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Tests;

/// <summary>A node in <c>new HostBuilder()</c>, which has no logging provider. It logs one error and ends.</summary>
internal static class BareHost
{
    public const string Error = "the application's own error";
    public const string NoProvider = "no provider";
    public const string OwnFactory = "a factory of its own, as Serilog has";
    public const string IdleProvider = "a provider that writes only to a debugger";
    public const string LargeState = "a snapshot of 20 MiB";
    public const string SwitchedOff = "a provider that is switched off";

    public static async Task RunAsync(string variant, string address)
    {
        using IHost host = new HostBuilder().ConfigureServices(services =>
        {
            _ = variant switch
            {
                IdleProvider => services.AddLogging(log => log.AddDebug()),
                OwnFactory => services.AddSingleton(_ => LoggerFactory.Create(log => log.AddConsole())),
                SwitchedOff => services.AddLogging(log => log.AddConsole().SetMinimumLevel(Microsoft.Extensions.Logging.LogLevel.None)),
                _ => services,
            };
            services.AddAkka("bare", akka => akka
                .WithRaft(raft => (raft.NodeId, raft.Nodes["1"], raft.DataPath) = (1, address, Path.GetFullPath("data")))
                .WithRaftStream<Pages>("pages"));
        }).Build();
        await host.StartAsync();
        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        if (variant == LargeState)
        {
            await system.GetRaftStream<int, int>("pages").ProposeAsync(20_000);
            await system.GetRaftStream("pages").TakeSnapshotAsync();
            Console.WriteLine(GCSettings.LatencyMode);
        }

        system.Log.Error(Error);
        await host.StopAsync();
    }

    private sealed class Pages : IStateMachine<int, int>, ISnapshotOf<List<string>>
    {
        private List<string> _pages = [];

        public int Apply(int count)
        {
            _pages.AddRange(Enumerable.Range(0, count).Select(page => $"{page}".PadLeft(1024)));
            return _pages.Count;
        }

        public List<string> Save() => _pages;

        public void Load(List<string> state) => _pages = state;
    }
}
