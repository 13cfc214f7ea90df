using Akka.Actor;
using Akka.Hosting;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>A web application with a replicated database, and with a state machine of its own whose result depends on SQLite.</summary>
internal static class MeterProgram
{
    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("app", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<Meters>("meters", CompareOften)
            .WithRaftStream<Shares>("shares", CompareOften));
        builder.Services.AddDbContext<MeterContext>(options => options.UseRaft("meters")).AddRaftStream<Divide>("shares").AddHealthChecks();

        WebApplication app = builder.Build();
        app.Use(ShowErrorAsync);
        app.MapRaftHealthChecks("/health");
        app.MapPost("/schema", (MeterContext db) => db.Database.EnsureCreatedAsync());
        app.MapPost("/meters/{id}", AddAsync);
        app.MapPost("/sql", (string text, MeterContext db) => db.Database.ExecuteSqlRawAsync(text));
        app.MapGet("/sql", (string text, MeterContext db) => db.Database.SqlQueryRaw<string>(text).ToListAsync());
        app.MapPost("/shares", (RaftStream<Divide> shares) => shares.ProposeAsync(new Divide(3)));
        app.MapGet("/status/{name}", StatusAsync);
        if (builder.Configuration["CreatesSchema"] is not null)
        {
            await using AsyncServiceScope scope = app.Services.CreateAsyncScope();
            await scope.ServiceProvider.GetRequiredService<MeterContext>().Database.EnsureCreatedAsync();
        }

        await app.RunAsync();
    }

    private static void CompareOften(RaftStreamOptions stream) => stream.Settings = "state-check-interval = 1s";

    private static async Task ShowErrorAsync(HttpContext http, RequestDelegate next)
    {
        if (await Record.ExceptionAsync(() => next(http)) is { } error)
        {
            http.Response.StatusCode = StatusCodes.Status500InternalServerError;
            await http.Response.WriteAsync(error.GetBaseException().Message);
        }
    }

    /// <summary>EF Core saves a single changed property with json_set, so SQLite chooses the digits.</summary>
    private static async Task AddAsync(string id, MeterContext db)
    {
        MeterContext.Meter meter = db.Add(new MeterContext.Meter { Id = id }).Entity;
        await db.SaveChangesAsync();
        meter.Reading.Value = 1.0 / 3;
        await db.SaveChangesAsync();
    }

    private static async Task<string> StatusAsync(string name, ActorSystem system)
    {
        StreamStatus status = await system.GetRaftStream(name).GetStatusAsync();
        return $"{status.Health} with {status.SqliteVersion}: {status.HealthReason}";
    }

    internal sealed record Divide(int Parts) : ICommand<int>;

    /// <summary>With this limit, a test can exceed it in a moment.</summary>
    internal sealed class Meters : RaftDatabase
    {
        protected override long MaxCommandSteps => 2_000_000;
    }

    internal sealed class Shares : SqliteStateMachine, IStateMachine<Divide>, IApply<Divide, int>
    {
        public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE shares (share TEXT)");

        public int Apply(Divide command) => Connection.Execute("INSERT INTO shares VALUES (1.0 / @Parts)", command);
    }
}
