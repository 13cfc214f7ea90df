using Akka.Configuration;
using Akka.Hosting;
using RaftActors.Hosting.Starting;
using RaftActors.Internal.Configuration;

namespace RaftActors.Hosting;

/// <summary>Turns the options of production into those of a copy, for the application and for <c>raftactors restore</c> alike.</summary>
internal static class CopyNode
{
    // Without an Akka.Cluster, a shard region would wait the whole phase to deliver the messages that it has buffered.
    private const string WithoutCluster = """
        akka.cluster.seed-nodes = []
        akka.coordinated-shutdown.phases.cluster-sharding-shutdown-region.timeout = 2s
        """;

    private const string Alone = $$"""
        raft-actors.backup { directory = "", restore-until = "", restore-from = "", restore-as = "" }
        akka.remote.dot-netty.tcp.public-port = 0
        akka.persistence.raft.voters = []
        {{WithoutCluster}}
        """;

    /// <summary>
    /// If the data folder holds a copy, changes the options and overrides the builder's HOCON so far. A rehearsal without jobs only loses
    /// its seed nodes, which would start singletons, or be those of production.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The marker cannot be read.</exception>
    public static void Detect(AkkaConfigurationBuilder builder, RaftNodeOptions options)
    {
        string folder = options.StateFolder();
        CopyMarker? copy = CopyMarker.Find(folder);
        if (copy is null or { IsRehearsal: true })
        {
            RestoreAs setting = RestoreAs.Parse(options.RestoreAs);
            bool isRehearsal = setting.Purpose is { } purpose ? purpose == RestorePurpose.Rehearsal : copy is not null;
            if (isRehearsal && !setting.AllowsJobs)
            {
                builder.AddHocon(WithoutCluster, HoconAddMode.Prepend);
            }

            return;
        }

        builder.AddHocon(Adopt(options, copy), HoconAddMode.Prepend).WithActors((system, _) => AkkaStart.RunStepAsync(() =>
        {
            // HOCON that the application adds later takes precedence, and could hide the marker from the runtime.
            if (!RaftStreams.Get(system).IsCopy)
            {
                throw new RaftConfigurationException(
                    CopyMarker.DirectoryKey,
                    system.Settings.Config.GetString(CopyMarker.DirectoryKey),
                    $"must be {folder}, because {CopyMarker.Reason}. Move this setting from AddHocon to the option Hocon");
            }
        }));
    }

    /// <summary>Whether the data folder holds a copy.</summary>
    /// <exception cref="RaftConfigurationException">The marker cannot be read.</exception>
    public static bool IsAt(RaftNodeOptions options) => CopyMarker.Find(options.StateFolder()) is { IsRehearsal: false };

    /// <summary>
    /// Changes the options. The result must take precedence over <see cref="RaftNodeOptions.Hocon"/>, which may name the folders,
    /// databases and ports of production.
    /// </summary>
    public static Config Adopt(RaftNodeOptions options, CopyMarker copy)
    {
        // First, because the path may depend on the node ID.
        options.DataPath = options.DataFolder();
        (options.NodeId, options.Nodes) = (copy.Node.Value, new() { [copy.Node.ToString()] = copy.Address });
        (options.Join, options.Address, options.ListenOn) = (false, null, null);
        return ConfigurationFactory.ParseString(Alone).WithFallback(options.Placement());
    }
}
