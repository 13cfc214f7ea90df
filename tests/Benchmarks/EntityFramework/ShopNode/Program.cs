// One process of an application with an ordinary DbContext. ShopHost has the commands of its control port.
//
//   ShopNode --id I --data DIR --ports P0,P1,P2                      a voter, with UseRaft
//   ShopNode --id 0 --data DIR --ports P0 --postgresql CONNECTION    with UseNpgsql
using Akka.Actor;
using Akka.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Peers;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using Shop;

NodeArguments arguments = new(args);
Directory.SetCurrentDirectory(arguments.Data);
string? postgreSql = arguments.Value("--postgresql");
HostApplicationBuilder builder = Host.CreateApplicationBuilder(
[
    $"--contentRoot={AppContext.BaseDirectory}",
    "--Logging:LogLevel:Default=Warning",
    $"--Raft:NodeId={arguments.Id + 1}",
    .. arguments.Ports.Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port}"),
]);
if (postgreSql is null)
{
    builder.Services.AddAkka("shop", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<RaftDatabase>("shop"));
    builder.Services.AddDbContext<ShopContext>(options => options.UseRaft("shop"));
}
else
{
    builder.Services.AddDbContext<ShopContext>(options => options.UseNpgsql(postgreSql));
}

using IHost host = builder.Build();
await host.StartAsync();
ShopHost node = new(host.Services, host.Services.GetService<ActorSystem>()?.GetRaftStream("shop"), connection => postgreSql = connection);
await new ControlServer(node).ServeAsync(arguments.Port, host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
await host.StopAsync();
