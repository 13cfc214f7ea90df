// A web application that mixes blocking and asynchronous calls of EF Core. With --File=PATH it uses a plain file instead of a cluster.
using Akka.Actor;
using Akka.Hosting;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using WebShop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
if (builder.Configuration["File"] is { } file)
{
    builder.Services.AddDbContext<StockContext>(options => options.UseSqlite($"Data Source={file}"));
}
else
{
    builder.Services.AddAkka("shop", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<RaftDatabase>("shop"));
    builder.Services.AddDbContext<StockContext>(options => options.UseRaft("shop"));
}

WebApplication app = builder.Build();
app.MapPost("/create", (StockContext db) => db.Database.EnsureCreatedAsync());
app.MapPost("/transaction/{id}", (StockContext db, int id) => db.AddInTransactionAsync(id));
app.MapPost("/blocking/{id}", (StockContext db, int id) => db.AddBlocking(id));
app.MapPost("/result/{id}", (StockContext db, int id) => db.AddWithResult(id));
app.MapGet("/total", (StockContext db) => db.Items.SumAsync(item => item.Count));
app.MapGet("/leader", async () => (await StatusAsync()).Leader.Value);
app.MapGet("/term", async () => (await StatusAsync()).Term.Value);
new Thread(new Terminal(app.Services).Serve) { IsBackground = true }.Start();
await app.RunAsync();

Task<RaftActors.StreamStatus> StatusAsync() => app.Services.GetRequiredService<ActorSystem>().GetRaftStream("shop").GetStatusAsync();
