using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Hosting;

namespace Examples.Shared;

/// <summary>
/// A node in a process of its own: settings from the command line, with <c>Raft</c> as everywhere, and a log on the console. With
/// <c>EndWithInput</c> it stops when its standard input ends.
/// </summary>
internal static class ExampleNode
{
    /// <summary>Runs it until it is stopped.</summary>
    /// <param name="system">The name of its actor system, the same on every node.</param>
    /// <param name="args">The command line.</param>
    /// <param name="streams">Adds the streams.</param>
    /// <param name="services">Adds what else it needs; hosted services start when the streams have.</param>
    /// <returns>The exit code of the program.</returns>
    public static async Task<int> RunAsync(
        string system,
        string[] args,
        Action<AkkaConfigurationBuilder, IConfiguration> streams,
        Action<IServiceCollection, IConfiguration> services)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
        builder.Logging.ClearProviders().AddSimpleConsole(o => o.SingleLine = true);
        builder.Services.AddAkka(system, akka => streams(akka.WithRaft(builder.Configuration.GetSection("Raft")), builder.Configuration));
        services(builder.Services, builder.Configuration);
        using IHost host = builder.Build();
        if (builder.Configuration.GetValue<bool>("EndWithInput"))
        {
            _ = StopWithInputAsync(host);
        }

        await host.RunAsync();
        return 0;
    }

    private static Task StopWithInputAsync(IHost host) => Task.Run(async () =>
    {
        while (await Console.In.ReadLineAsync() is not null)
        {
        }

        await host.StopAsync();
    });
}
