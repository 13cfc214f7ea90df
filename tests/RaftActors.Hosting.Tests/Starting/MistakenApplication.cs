using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Tests.Starting;

/// <summary>A web application as the README has it, whose state machine cannot be created.</summary>
internal static class MistakenApplication
{
    public const string Reason = "The price list is missing";

    public static Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("counter", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<Counter>("a"));
        builder.Services.AddRaftStream<Add, long>("a").AddSingleton<ILogger<Counter>>(_ => throw new InvalidDataException(Reason));
        return builder.Build().RunAsync();
    }
}
