using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Configuration.Hocon;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Network.Remoting;

/// <summary>
/// Warns if Akka.Cluster may shut down the majority of the voters. Each of Akka's strategies can: all of them down both ends of one broken
/// link, and every side of a partition that leaves no majority.
/// </summary>
[LogCategory("RaftActors.Configuration")]
internal static class DowningCheck
{
    private static readonly ConditionalWeakTable<ActorSystem, Config> Warned = [];

    /// <summary>Checks a client's system if the members may be in its cluster: its resolver can down them as well as theirs.</summary>
    public static void Check(ActorSystem system, IEnumerable<string> members)
    {
        Address own = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        if (members.Any(member => PeerAddress.IsValid(member) && PeerAddress.Resolve(member, own).System == system.Name))
        {
            Check(system);
        }
    }

    /// <summary>Checks a system that is about to host members. A provider of the application's own is its own business.</summary>
    public static void Check(ActorSystem system)
    {
        Config config = system.Settings.Config;
        string provider = config.GetString("akka.cluster.downing-provider-class", "") ?? "";
        bool isAutomatic = provider.Length == 0
            ? !ScalarText.TryReadSwitch(config.GetString("akka.cluster.auto-down-unreachable-after", "off"), out _)
            : provider.StartsWith("Akka.Cluster.", StringComparison.Ordinal) && !provider.Contains("NoDowning", StringComparison.Ordinal);
        if (system.Settings.HasCluster && isAutomatic && Warned.TryAdd(system, config))
        {
            string strategy = provider.Contains("SplitBrainResolver", StringComparison.Ordinal)
                ? config.GetString("akka.cluster.split-brain-resolver.active-strategy", "keep-majority")
                : "auto-down";
            new NetworkLogLines(Logging.GetLogger(system, typeof(DowningCheck))).DowningIgnoresVoters(strategy);
        }
    }
}
