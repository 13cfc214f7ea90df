// A club: members and visits in an ordinary DbContext, bar tabs as sharded persistent actors.
// --Next true stands for the next build, whose migration loses the phone numbers.
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Club;
using Microsoft.EntityFrameworkCore;
using RaftActors.Clustering;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Persistence;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("club", akka => akka
    .WithRaftCluster(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<RaftDatabase>("club")
    .WithShardRegion<Tab>("tabs", name => Props.Create<Tab>(name), HashCodeMessageExtractor.Create(6, m => (m as Order)?.Name), new ShardOptions()));
builder.Services.AddDbContext<ClubDb>(options => options.UseRaft("club")).AddDbContext<NextDb>(options => options.UseRaft("club")).AddHealthChecks();

WebApplication app = builder.Build();
using (IServiceScope scope = app.Services.CreateScope())
{
    await scope.ServiceProvider.GetRequiredService<ClubDb>().Database.MigrateAsync();
    if (app.Configuration.GetValue<bool>("Next")) await scope.ServiceProvider.GetRequiredService<NextDb>().Database.MigrateAsync();
}

app.UseRaftProblemDetails();
app.MapRaftHealthChecks("/health");
app.MapGet("/members", (ClubDb db) => db.Members.Include(m => m.Cards.OrderBy(c => c.Id)).OrderBy(m => m.Id).ToListAsync());
app.MapPost("/members", async (Member member, ClubDb db) => { db.Add(member); await db.SaveChangesAsync(); return member.Id; });
app.MapDelete("/members", (int above, ClubDb db) => db.Members.Where(m => m.Id > above).ExecuteDeleteAsync());
app.MapDelete("/members/{id}", async (int id, ClubDb db) => { db.Remove(await db.Members.SingleAsync(m => m.Id == id)); return await db.SaveChangesAsync(); });
app.MapPost("/transfer", async (int from, int to, decimal amount, ClubDb db, int wait = 0) =>
{
    await using var transaction = await db.Database.BeginTransactionAsync();
    (await db.Members.SingleAsync(m => m.Id == from)).Credit -= amount;
    await db.SaveChangesAsync();
    if (wait > 0) Console.WriteLine("TRANSACTION OPEN");
    await Task.Delay(TimeSpan.FromSeconds(wait));
    (await db.Members.SingleAsync(m => m.Id == to)).Credit += amount;
    await db.SaveChangesAsync();
    await transaction.CommitAsync();
});
app.MapGet("/visits", (ClubDb db) => db.Visits.Select(v => v.Id).OrderBy(id => id).ToListAsync());
app.MapPost("/visits/{id}", (long id, ClubDb db, int bytes = 0) => { db.Add(new Visit { Id = id, Photo = RandomNumberGenerator.GetBytes(bytes) }); return db.SaveChangesAsync(); });
app.MapGet("/tabs/{name}", (string name, IRequiredActor<Tab> tabs) => AskAsync(tabs.ActorRef, new Order(name, 0)));
app.MapPost("/tabs/{name}/{id}", (string name, long id, IRequiredActor<Tab> tabs) => AskAsync(tabs.ActorRef, new Order(name, id)));
app.MapGet("/orders", (ActorSystem system) => system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
    .CurrentAllEvents(Offset.NoOffset()).Where(e => e.Event is Ordered).Select(e => ((Ordered)e.Event).Id).RunWith(Sink.Seq<long>(), system.Materializer()));
app.Run();

static async Task<IResult> AskAsync(IActorRef tabs, Order order)
{
    try { return Results.Ok(await tabs.Ask<Total>(order, TimeSpan.FromSeconds(3))); }
    catch (AskTimeoutException) { return Results.StatusCode(503); }
}
