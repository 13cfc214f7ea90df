using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftApp;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>The template's service with a catalog added. When it exits, it prints how many requests for stock it has accepted.</summary>
internal static class StockApplication
{
    public const string Accepted = "accepted requests: ";

    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("raft-app", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<Stock>("stock"));
        builder.Services.AddRaftStream<IStockCommand>("stock").AddHealthChecks();
        builder.Services.AddRaftCatalog<Stock, IStockCommand>("shops");

        WebApplication app = builder.Build();
        int accepted = 0;
        app.Use((context, next) =>
        {
            Interlocked.Add(ref accepted, context.Request.RouteValues.ContainsKey("item") ? 1 : 0);
            return next(context);
        });
        app.MapPost("/stock/{item}/{by}", (string item, int by, RaftStream<IStockCommand> stock) =>
            stock.ProposeAsync(new Change(item, by)));
        app.MapGet("/stock/{item}", (string item, RaftStream<IStockCommand> stock) => stock.QueryAsync(new CountOf(item)));
        app.MapPut("/shops/{shop}", async (string shop, RaftCatalog<IStockCommand> shops) => (await shops.CreateAsync(shop)).Name);
        app.MapPost("/shops/{shop}/{item}/{by}", async (string shop, string item, int by, RaftCatalog<IStockCommand> shops) =>
            await (await shops.FindAsync(shop))!.ProposeAsync(new Change(item, by)));
        app.MapGet("/shops/{shop}/{item}", async (string shop, string item, RaftCatalog<IStockCommand> shops) =>
            await (await shops.FindAsync(shop))!.QueryAsync(new CountOf(item)));
        app.MapRaftHealthChecks("/health");
        app.MapRaftDashboard("/raft");
        await app.RunAsync();
        Console.WriteLine($"{Accepted}{accepted}.");
    }
}
