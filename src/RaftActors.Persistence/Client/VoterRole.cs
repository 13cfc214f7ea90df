using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Journal;
using static RaftActors.Persistence.Client.PersistenceSettings;

namespace RaftActors.Persistence.Client;

/// <summary>Whether this node is a voter of the journal, and where its client finds the voters.</summary>
internal sealed record VoterRole(bool IsVoter, IReadOnlyList<string> Voters)
{
    /// <exception cref="RaftConfigurationException">The settings do not lead to any voter, or contradict each other.</exception>
    public static VoterRole Of(ExtendedActorSystem system, PersistenceSettings settings)
    {
        Address own = system.Provider.DefaultAddress;
        if (settings.Voters.Count > 0 && !own.HasGlobalScope)
        {
            throw NoRemoting(system.Settings.Config);
        }

        if (settings.Voters.Count > 0 && !EndpointsOf(settings.Voters).Overlaps(EndpointsOf([own.ToString()])))
        {
            return new(IsVoter: false, settings.Voters);
        }

        system.Settings.InjectTopLevelFallback(RaftJournal.DefaultConfig());
        Config config = system.Settings.Config;
        RaftSettings node = new(config.WithFallback(RaftSettings.Reference()));
        if (settings.Voters.Count > 0 && !EndpointsOf(settings.Voters).SetEquals(EndpointsOf(node.Nodes.Values)))
        {
            throw new RaftConfigurationException(
                VotersKey,
                string.Join(", ", settings.Voters),
                "lists this node, which as a voter needs the same addresses in Nodes of WithRaft, or in raft-actors.nodes");
        }

        CheckNodes(config, node, own);
        if (system.Settings.SerializeAllMessages)
        {
            // Akka would drop those messages, and the member would never start.
            throw new RaftConfigurationException(
                "akka.actor.serialize-messages",
                config.GetString("akka.actor.serialize-messages"),
                $"must be off on a voter, whose local messages cannot be serialized. Run it in another actor system, and set {VotersKey}");
        }

        RefuseRecursion(config, "plugin", node.JournalPlugin, RaftPersistence.DefaultJournalKey, RaftJournal.JournalPluginId);
        RefuseRecursion(
            config, "snapshot-plugin", node.SnapshotPlugin, RaftPersistence.DefaultSnapshotStoreKey, RaftJournal.SnapshotStorePluginId);

        // The only voter may listen elsewhere than its entry says, as with port 0.
        string self = own.HasGlobalScope ? own.ToString() : EndpointOf(node.Nodes[node.NodeId]);
        return new(IsVoter: true, [.. node.Nodes.Select(n => n.Key == node.NodeId ? self : n.Value)]);
    }

    private static string EndpointOf(string address) => address[(address.LastIndexOf('@') + 1)..];

    private static HashSet<string> EndpointsOf(IEnumerable<string> addresses) =>
        new(addresses.Select(EndpointOf), StringComparer.OrdinalIgnoreCase);

    private static RaftConfigurationException NoRemoting(Config config) => new(
        "akka.actor.provider",
        config.GetString("akka.actor.provider"),
        "must be remote or cluster to reach the journal's voters on other nodes. With Akka.Hosting, call WithRemoting");

    private static void CheckNodes(Config config, RaftSettings node, Address own)
    {
        if (node.Nodes.Count == 0)
        {
            throw new RaftConfigurationException(
                VotersKey,
                null,
                "the replicated journal needs either the addresses of its voters, or a node that is a voter itself: call WithRaft, or set "
                + "raft-actors.node-id and raft-actors.nodes");
        }

        if (!node.Nodes.ContainsKey(node.NodeId))
        {
            throw new RaftConfigurationException(
                "raft-actors.node-id",
                config.GetString("raft-actors.node-id", "0"),
                $"must be one of raft-actors.nodes ({string.Join(", ", node.Nodes.Keys)}). A node that is no voter sets {VotersKey}");
        }

        if (node.Nodes.Count > 1 && !own.HasGlobalScope)
        {
            throw NoRemoting(config);
        }
    }

    // Not replaced silently: other streams of this node may have their logs in what used to be the default.
    private static void RefuseRecursion(Config config, string key, string chosen, string defaultKey, string instead)
    {
        if (RaftPersistence.IsOwnPlugin(config, chosen.Length > 0 ? chosen : config.GetString(defaultKey, null)))
        {
            throw new RaftConfigurationException(
                $"raft-actors.journal.{key}",
                chosen,
                $"the replicated journal cannot store its own log (empty means {defaultKey}). Set it to \"{instead}\"");
        }
    }
}
