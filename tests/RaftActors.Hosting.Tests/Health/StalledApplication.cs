using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>
/// A web application as the README has it, with a <see cref="StalledStateMachine"/>. <c>--Stall</c> names another place at which its start
/// waits for SIGTERM.
/// </summary>
internal static class StalledApplication
{
    public const string Waiting = "the start is waiting";
    public const string BeforeAkka = "for the stream, in a service before Akka";
    public const string InAkka = "before the stream starts";
    public const string BeforeKestrel = "after the stream has started";

    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        string? stall = builder.Configuration["Stall"];
        builder.Services.AddSingleton<IHostedService>(services => new Starter(() =>
            stall == BeforeAkka ? Say(services.GetRequiredService<RaftStream<Add, long>>().ProposeAsync(new Add(1))) : Task.CompletedTask));
        builder.Services.AddAkka("stalled", (akka, services) => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .AddStartup((_, _) => StallAt(InAkka, services))
            .WithRaftStream<StalledStateMachine>("counter"));
        builder.Services.AddRaftStream<Add, long>("counter");
        builder.Services.AddSingleton<IHostedService>(services => new Starter(() => StallAt(BeforeKestrel, services)));
        try
        {
            await builder.Build().RunAsync();
        }
        catch (Exception e) when (e.GetBaseException() is OperationCanceledException)
        {
            // Any other exception shows in the exit code.
        }

        Task StallAt(string place, IServiceProvider services) => stall == place
            ? Say(Task.WhenAny(Task.Delay(Timeout.Infinite, services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping)))
            : Task.CompletedTask;
    }

    private static Task Say(Task waiting)
    {
        Console.WriteLine(Waiting);
        return waiting;
    }

    private sealed class Starter(Func<Task> onStart) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => onStart();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
