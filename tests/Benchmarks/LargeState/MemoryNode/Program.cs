using LargeState;
using RaftActors.Hosting;

await OrderService.RunAsync(
    args,
    (akka, configuration) => _ = configuration["State"] switch
    {
        "records" => akka.WithRaftStream<RecordOrders>(OrderService.StreamName),
        "immutable" => akka.WithRaftStream<ImmutableOrders>(OrderService.StreamName),
        "classes" => akka.WithRaftStream<MutableOrders>(OrderService.StreamName),
        "sorted" => akka.WithRaftStream<SortedOrders>(OrderService.StreamName),
        _ => throw new ArgumentException("Pass --State=records, immutable, classes or sorted."),
    },
    (orders, _, records) => orders.ProposeAsync(OrderService.RandomChange(records)));
