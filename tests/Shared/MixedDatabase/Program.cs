// Four kinds of write. A POST makes one, and a GET of the same path says how many have taken effect.
using Akka.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using MixedDatabase;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;

const int LargeLength = 5 << 20;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("counts", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<RaftDatabase>("counts"));
builder.Services.AddDbContext<CountsDb>(options => options.UseRaft("counts")).AddHealthChecks();

WebApplication app = builder.Build();
using (IServiceScope scope = app.Services.CreateScope())
{
    await scope.ServiceProvider.GetRequiredService<CountsDb>().Database.EnsureCreatedAsync();
}

app.UseRaftProblemDetails();
app.MapRaftHealthChecks("/health");
app.MapPost("/save", (CountsDb db) => SaveAsync(db, "save"));
app.MapPost("/large", (CountsDb db) => SaveAsync(db, new string('l', LargeLength)));
app.MapPost("/update", (CountsDb db) =>
    db.Counters.Where(c => c.Id.StartsWith("up")).ExecuteUpdateAsync(set => set.SetProperty(c => c.Value, c => c.Value + 1)));
app.MapPost("/transaction", async (CountsDb db) =>
{
    await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
    CountsDb.Counter counter = await db.Counters.SingleAsync(c => c.Id == "transaction");
    await SaveAsync(db, "transaction");
    counter.Value++;
    await db.SaveChangesAsync();
    await transaction.CommitAsync();
});
app.MapGet("/save", (CountsDb db) => db.Notes.CountAsync(note => note.Kind == "save"));
app.MapGet("/large", (CountsDb db) => db.Notes.CountAsync(note => note.Kind.Length == LargeLength));
app.MapGet("/{id}", (string id, CountsDb db) => db.Counters.Where(c => c.Id == id).Select(c => c.Value).SingleAsync());
app.MapGet("/notes", (CountsDb db) => db.Notes.Where(note => note.Kind.Length < LargeLength).OrderBy(note => note.Id).ToListAsync());
app.Run();

static Task<int> SaveAsync(CountsDb db, string kind)
{
    db.Add(new CountsDb.Note { Kind = kind });
    return db.SaveChangesAsync();
}
