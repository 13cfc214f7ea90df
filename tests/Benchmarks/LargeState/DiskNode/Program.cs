using LargeState;
using RaftActors.Hosting;

await OrderService.RunAsync(
    args,
    (akka, _) => akka.WithRaftStream<OrderTable>(OrderService.StreamName),
    (orders, load, records) => load switch
    {
        "insert" => orders.ProposeAsync(new Place(Order.From(Random.Shared))),
        "update" => orders.ProposeAsync(OrderService.RandomChange(records)),
        "keyed" => orders.ProposeOnceAsync(Guid.NewGuid().ToString(), new Place(Order.From(Random.Shared))),
        _ => throw new ArgumentException("The loads are insert, update and keyed."),
    });
