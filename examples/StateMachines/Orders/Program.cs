using Akka.Hosting;
using Orders;
using RaftActors;
using RaftActors.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("orders", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<Shop>("shop"));
builder.Services.AddRaftStream<IShopCommand>("shop").AddHealthChecks();

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPut("/orders/{number}", (string number, decimal[] prices, RaftStream<IShopCommand> shop) =>
    shop.ProposeAsync(new Place(number, prices)));
app.MapGet("/revenue", (RaftStream<IShopCommand> shop) => shop.QueryAsync(new Revenue()));
app.MapRaftHealthChecks("/health");
app.Run();
