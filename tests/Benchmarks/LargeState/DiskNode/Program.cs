using System.Globalization;
using LargeState;
using RaftActors.Hosting;

if (args is ["fill-keys", var count, var seconds, .. var stores])
{
    await KeyFill.RunAsync(long.Parse(count, CultureInfo.InvariantCulture), long.Parse(seconds, CultureInfo.InvariantCulture), stores);
    return;
}

await OrderService.RunAsync(
    args,
    (akka, _) => akka.WithRaftStream<OrderTable>(OrderService.StreamName),
    (orders, load, records) => load switch
    {
        "insert" => orders.ProposeAsync(new Place(Order.From(Random.Shared))),
        "update" => orders.ProposeAsync(OrderService.RandomChange(records)),
        "keyed" => orders.ProposeOnceAsync(Guid.NewGuid().ToString(), new Place(Order.From(Random.Shared))),
        "lookup" => orders.QueryAsync(new ItemsOf(Random.Shared.Next(1, records + 1))),
        "report" => orders.QueryAsync(new Report(records)),
        _ => throw new ArgumentException("The loads are insert, update, keyed, lookup and report."),
    });
