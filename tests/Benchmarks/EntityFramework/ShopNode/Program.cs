// One process of an application with an ordinary DbContext. ShopHost has the commands of its control port, and WebOrders its HTTP
// endpoint, which is 2,000 ports above the node's own.
//
//   ShopNode --id I --data DIR --ports P0,P1,P2                      a voter, with UseRaft
//   ShopNode --id 0 --data DIR --ports P0 --postgresql CONNECTION    with UseNpgsql
//   ShopNode --id 0 --data DIR --ports P0 --file                     with UseSqlite
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Peers;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using Shop;

NodeArguments arguments = new(args);
Directory.SetCurrentDirectory(arguments.Data);
string? postgreSql = arguments.Value("--postgresql");
WebApplicationBuilder builder = WebApplication.CreateBuilder(
[
    $"--contentRoot={AppContext.BaseDirectory}",
    $"--urls=http://127.0.0.1:{arguments.Port + 2000}",
    "--Logging:LogLevel:Default=Warning",
    $"--Raft:NodeId={arguments.Id + 1}",
    .. arguments.Ports.Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port}"),
]);
if (postgreSql is not null)
{
    builder.Services.AddDbContext<ShopContext>(options => options.UseNpgsql(postgreSql));
}
else if (arguments.Has("--file"))
{
    builder.Services.AddDbContext<ShopContext>(options => options.UseSqlite("Data Source=shop.db"));
}
else
{
    builder.Services.AddAkka("shop", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<RaftDatabase>("shop"));
    builder.Services.AddDbContext<ShopContext>(options => options.UseRaft("shop"));
}

await using WebApplication app = builder.Build();
WebOrders web = new();
app.MapPost("/orders", web.ServeAsync);
await app.StartAsync();
ShopHost node = new(app.Services, app.Services.GetService<ActorSystem>()?.GetRaftStream("shop"), web, text => postgreSql = text);
await new ControlServer(node).ServeAsync(arguments.Port, app.Lifetime.ApplicationStopping);
await app.StopAsync();
