using System.Text.Json;
using Akka.Hosting;
using RaftActors.Tests.Shared;

namespace Peers;

/// <summary>What this process has done since its start. Actor messages are counted only with <c>--count</c>.</summary>
internal static class Counters
{
    public static AkkaConfigurationBuilder WithCounters(this AkkaConfigurationBuilder akka, NodeArguments arguments) =>
        (arguments.Has("--count") ? akka.AddHocon(CountingMailbox.Hocon, HoconAddMode.Prepend) : akka)
        .WithActors((system, _) => LeaderChanges.Watch(system));

    public static string ToJson() => JsonSerializer.Serialize(new
    {
        bytes = GC.GetTotalAllocatedBytes(precise: true),
        leader_changes = LeaderChanges.Count,
        messages = CountingMailbox.Counts,
    });
}
