using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>The running <see cref="StreamClient"/> actors of this process, for health checks and metrics. Thread-safe.</summary>
internal static class WatchedClients
{
    // An actor system that is dropped without being terminated must not be kept alive.
    private static readonly ConditionalWeakTable<StreamCaller, string> Names = [];

    static WatchedClients() => RaftMeter.Parts.First.CreateObservableGauge(
        "raftactors.clients.failing", CountFailing, "{client}", "Clients whose calls have only failed or waited for ten seconds.");

    public static void Add(StreamCaller caller, string name)
    {
        _ = QuarantineWatch.Of(caller.Codec.System);
        DowningCheck.Check(caller.Codec.System, caller.Options.Members);
        Names.AddOrUpdate(caller, name);
    }

    public static void Remove(StreamCaller caller) => Names.Remove(caller);

    /// <summary>One sentence for each client of that actor system whose calls fail.</summary>
    public static IEnumerable<string> Problems(ActorSystem system) =>
        from client in Names
        where client.Key.Codec.System == system
        let why = client.Key.WhyFailing()
        where why is not null
        select $"client {client.Value} of stream {client.Key.Options.Stream}: {why}";

    private static IEnumerable<Measurement<long>> CountFailing() =>
        from client in Names
        group client.Key by client.Key.Codec.System.Name into system
        select new Measurement<long>(
            system.Count(caller => caller.WhyFailing() is not null),
            new KeyValuePair<string, object?>("raftactors.system.name", system.Key));
}
