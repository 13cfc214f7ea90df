using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The entry point of this assembly: a web application as the README has it, with a <see cref="StalledStateMachine"/>.</summary>
internal static class StalledApplication
{
    public static void Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("stalled", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<StalledStateMachine>("counter"));
        builder.Services.AddRaftStream<Add, long>("counter");
        builder.Build().Run();
    }
}
