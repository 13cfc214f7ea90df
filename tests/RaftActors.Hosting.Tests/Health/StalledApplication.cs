using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>A web application as the README has it, with a <see cref="StalledStateMachine"/>.</summary>
internal static class StalledApplication
{
    public static Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("stalled", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<StalledStateMachine>("counter"));
        builder.Services.AddRaftStream<Add, long>("counter");
        return builder.Build().RunAsync();
    }
}
