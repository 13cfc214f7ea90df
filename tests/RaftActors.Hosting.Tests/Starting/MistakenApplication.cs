using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Tests.Starting;

/// <summary>A web application as the README has it, whose state machine cannot be created.</summary>
internal static class MistakenApplication
{
    public const string Reason = "The price list is missing";

    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("counter", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<Counter>("a"));
        builder.Services.AddSingleton<ILogger<Counter>>(_ => throw new InvalidDataException(Reason));
        builder.Services.AddHealthChecks();

        // Either of AddRaftStream and MapRaftHealthChecks must be enough to report a wrong option.
        string? health = builder.Configuration["Health"];
        if (health != "raft")
        {
            builder.Services.AddRaftStream<Add, long>("a");
        }

        await using WebApplication app = builder.Build();
        _ = health switch { "raft" => app.MapRaftHealthChecks(), "own" => app.MapHealthChecks("/health"), _ => null };
        await app.RunAsync();
    }
}
