using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace RaftActors.Hosting.Tests.Crashes;

/// <summary>A web application with two streams. 66 points end its process as <c>--Death</c> says, and 50 points take two seconds.</summary>
internal static class DeadlyApplication
{
    public const string Slow = "a slow command has begun";

    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddSingleton(new Hazard(call => Pass(call == "66" ? builder.Configuration["Death"] : call))).AddHealthChecks();
        builder.Services.AddAkka(
            "app", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<Tally>("a").WithRaftStream<Tally>("b"));

        WebApplication app = builder.Build();
        app.MapPost("/{name}/{points}", (string name, long points, ActorSystem system) =>
            system.GetRaftStream<Score>(name).ProposeAsync(new Score(points)));
        app.MapGet("/{name}", (string name, ActorSystem system) => system.GetRaftStream<Score>(name).QueryAsync(new Standing()));
        app.MapRaftHealthChecks("/health");
        await app.RunAsync();
    }

    private static void Pass(string? call)
    {
        switch (call)
        {
            case "50":
                Console.WriteLine(Slow);
                Thread.Sleep(2000);
                break;
            case "overflow":
                _ = Recurse(0);
                break;
            case nameof(Environment.Exit):
                Environment.Exit(3);
                break;
            case nameof(Environment.FailFast):
                Environment.FailFast(call);
                break;
            case nameof(Process.Kill):
                Process.GetCurrentProcess().Kill();
                break;
        }
    }

    // Large frames, because the runtime walks all of them before it ends the process.
    private static int Recurse(int depth)
    {
        Span<byte> frame = stackalloc byte[2048];
        return depth < 0 ? 0 : Recurse(depth + 1) + frame[depth % frame.Length];
    }
}
