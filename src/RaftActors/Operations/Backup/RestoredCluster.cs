using RaftActors.Configuration;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>The streams of the new cluster with their members. Every node derives the same, and writes those that name it.</summary>
internal sealed class RestoredCluster
{
    /// <summary>
    /// Derives the membership of each stream of a plan: a tenant's from its catalog's new placement, and any other's from the options or
    /// the node's settings.
    /// </summary>
    /// <exception cref="BackupException">Streams are missing.</exception>
    /// <exception cref="RaftConfigurationException">The members are impossible, or the cluster does not include this node.</exception>
    public RestoredCluster(RestorePlan plan, NodeId node, RaftSettings settings, RestoreOptions options)
    {
        if (plan.Missing.Count > 0 && !options.AllowIncomplete)
        {
            throw BackupException.Incomplete(
                plan.Missing, plan.Streams, $"Nothing was restored. Add the missing files, or set {nameof(options.AllowIncomplete)}.");
        }

        Dictionary<StreamId, StreamBackup> rest = plan.Streams.ToDictionary(s => s.Id);
        foreach (StreamId id in options.StreamMembers?.Keys ?? [])
        {
            if (!plan.Catalogs.Any(c => c.Backup.Id == id)
                && (!rest.ContainsKey(id) || plan.Catalogs.Any(c => c.Listing!.Streams.ContainsKey(id))))
            {
                throw new RaftConfigurationException(
                    $"stream {id}.members", null, "can be given only for a stream that is in the backup, and that no catalog places");
            }
        }

        foreach (HeldStream held in plan.Catalogs)
        {
            StreamBackup[] placed = [.. held.Listing!.Streams.Keys.Select(id => rest[id])];
            StreamMembership nodes = RestoredMembership.Of(held.Backup, node, settings, options);
            RestoredCatalog catalog = new(held, nodes.Members, placed);
            Catalogs.Add(catalog);
            Streams.Add((catalog.Backup, RestoredMembership.Of(catalog.Backup, node, settings, options)));
            rest.Remove(held.Backup.Id);
            foreach (StreamBackup stream in placed)
            {
                Streams.Add((stream, RestoredMembership.Of(stream, catalog.Members[stream.Id], QuorumRule.Majority, options.Label)));
                rest.Remove(stream.Id);
            }
        }

        Streams.InsertRange(
            0, plan.Streams.Where(s => rest.ContainsKey(s.Id)).Select(s => (s, RestoredMembership.Of(s, node, settings, options))));
    }

    /// <summary>Every stream of the new cluster with its founding membership, including those that do not run on this node.</summary>
    public List<(StreamBackup Backup, StreamMembership Membership)> Streams { get; } = [];

    /// <summary>The catalogs, rebuilt for the new nodes. They are restored in place of their copies in the backup.</summary>
    public List<RestoredCatalog> Catalogs { get; } = [];
}
