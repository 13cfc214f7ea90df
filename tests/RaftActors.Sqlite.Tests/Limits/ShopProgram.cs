using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Services;
using Shops = RaftActors.Hosting.RaftCatalog<RaftActors.Sqlite.Tests.Services.IShopCommand>;

namespace RaftActors.Sqlite.Tests.Limits;

/// <summary>A web application with default settings, one declared <see cref="Shop"/>, and a catalog of them.</summary>
internal static class ShopProgram
{
    public const string Assembly = "RaftActors.Sqlite.Tests.dll";

    public static Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddSingleton(new ShopBuild());
        builder.Services.AddAkka("app", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<Shop>("main"));
        builder.Services.AddRaftStream<IShopCommand>("main").AddRaftCatalog<Shop, IShopCommand>("shops").AddHealthChecks();

        WebApplication app = builder.Build();
        app.UseRaftProblemDetails();
        app.MapRaftHealthChecks("/health");
        app.MapGet("/main", (RaftStream<IShopCommand> shop) => shop.QueryAsync(new Sold()));
        app.MapPost("/main", (RaftStream<IShopCommand> shop, int kib = 0) => shop.ProposeAsync(Sale(kib)));
        app.MapPut("/shops/{name}", async (string name, Shops shops) => (await shops.CreateAsync(name)).Name);
        app.MapDelete("/shops/{name}", (string name, Shops shops) => shops.DeleteAsync(name));
        app.MapGet("/shops/{name}", async (string name, Shops shops) => await (await shops.GetAsync(name)).QueryAsync(new Sold()));
        app.MapPost("/shops/{name}", async (string name, Shops shops, int kib = 0) =>
            await (await shops.GetAsync(name)).ProposeAsync(Sale(kib)));
        app.MapGet("/running", async (Shops shops) => (await shops.ListAsync()).Where(s => s.Local is not null).Select(s => s.Name));
        app.MapPost("/backup", BackUpAsync);
        app.MapGet("/usage", Usage.OfProcess);
        return app.RunAsync();
    }

    private static Sell Sale(int kib) => new(1, new string('x', kib << 10));

    private static async Task<string> BackUpAsync(string file, ActorSystem system) =>
        (await Record.ExceptionAsync(() => RaftBackup.WriteAsync(system, file)))?.Message ?? "done";

    internal sealed record Usage(int Files, int Threads, long ResidentMiB, long HeapMiB)
    {
        public static Usage OfProcess()
        {
            using Process own = Process.GetCurrentProcess();
            return new(own.HandleCount, own.Threads.Count, own.WorkingSet64 >> 20, GC.GetTotalMemory(forceFullCollection: true) >> 20);
        }
    }
}
