using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Restores backups into the empty storage of one node. Every check comes before the first write.</summary>
internal static class NodeRestore
{
    /// <summary>
    /// Restores this node's share of a backup: verifies the backup with <paramref name="verify"/>, derives the new cluster's memberships,
    /// checks that the storage is empty, and writes the streams that have this node as a member.
    /// </summary>
    /// <returns>The streams that this node now has.</returns>
    public static async Task<IReadOnlyList<StreamBackup>> RunAsync(
        ExtendedActorSystem system,
        Func<Task<RestorePlan>> verify,
        RestoreOptions options,
        IProgress<BackupProgress>? progress,
        CancellationToken token)
    {
        SystemDefaults.AddWithStoresTo(system);
        RaftSettings settings = new(system.Settings.Config);
        NodeId node = options.NodeId.IsNone ? settings.NodeId : options.NodeId;
        if (node.IsNone)
        {
            throw new RaftConfigurationException($"{RaftSettings.Root}.node-id", null, "must say which node of the new cluster this is");
        }

        RestorePurpose? asked = options.Purpose ?? settings.RestoreAs.Purpose;
        if (asked == RestorePurpose.Rehearsal && options.Copy is null)
        {
            // Other identities keep a rehearsal apart from production that is restored from the same state.
            options = options with { Label = $"rehearsal {options.Label}" };
        }

        StreamDatabases databases = new(system, settings);
        string? states = StoreFolder.RootOf(system.Settings.Config, settings, databases.SnapshotPlugin);
        Dictionary<StreamId, StreamRestore> streams = [];
        ILoggingAdapter log = Logging.GetLogger(system, typeof(RaftBackup));
        try
        {
            RestorePlan plan = await verify().ConfigureAwait(false);
            RestoredCluster cluster = new(plan, node, settings, options);
            foreach ((StreamBackup backup, StreamMembership membership) in cluster.Streams.Where(s => s.Membership.Find(node) is not null))
            {
                StreamSettings own = settings.ForStream(
                    settings.Streams.FirstOrDefault(s => s.Id == backup.Id)?.Settings, $"stream {backup.Label}.settings");
                streams.Add(backup.Id, new StreamRestore(system, databases, own, backup, node, membership) { StateDirectory = states });
            }

            // The streams of this actor system may start long after this.
            system.ActorOf(DispatcherKeeper.Props(HoconNames.Consensus));
            await databases.PrepareAsync(token).ConfigureAwait(false);
            Dictionary<StreamId, StreamRestore> free =
                await FindStreamsToWriteAsync(system, settings, databases.JournalPlugin, node, streams, options, token)
                    .ConfigureAwait(false);
            CopyMarker? marker = options.Copy
                ?? CopyMarker.For(await new PurposeCheck(settings, node, options.Source).DecideAsync(asked, token).ConfigureAwait(false));
            CopyState.Of(system).Prepare(states ?? "", marker);
            await MigrationHolds.Of(system).StoreAsync(states, options.Copy is null ? options.Undone : []).ConfigureAwait(false);
            await WriteAsync(plan.Inputs, cluster.Catalogs, free, progress, token).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is SnapshotUnusableException or (RaftActorsException and not (BackupException or RaftConfigurationException)))
        {
            throw new BackupException($"The restore failed: {StorageTrouble.Say(e).TrimEnd('.')}.", e);
        }
        finally
        {
            foreach (StreamRestore stream in streams.Values)
            {
                stream.Dispose();
            }
        }

        foreach (StreamRestore stream in streams.Values)
        {
            BackupLogLines.Restored(log, node, stream.Backup, stream.Membership);
        }

        return [.. streams.Values.Select(s => s.Backup)];
    }

    /// <summary>
    /// Checks that the node's storage holds no other data, and returns the streams to write: all, except those that an interrupted run of
    /// the same restore has already completed. It throws if one of the streams already runs in this actor system.
    /// </summary>
    /// <exception cref="BackupException">The storage holds other data.</exception>
    private static async Task<Dictionary<StreamId, StreamRestore>> FindStreamsToWriteAsync(
        ActorSystem system, RaftSettings settings, string plugin, NodeId node, Dictionary<StreamId, StreamRestore> streams,
        RestoreOptions options, CancellationToken token)
    {
        if (system.HasExtension<RaftStreams>() && RaftStreams.Get(system).All.FirstOrDefault(s => streams.ContainsKey(s.Id)) is { } running)
        {
            throw new BackupException(
                $"Stream {running.Definition.Label} runs in this actor system. Restore before starting it: with Akka.Hosting, in a "
                + "WithActors directly after WithRaft.");
        }

        JournalInventory? inventory = JournalInventory.Of(system, settings);
        foreach (string id in inventory is null ? [] : await inventory.ReadAsync().WaitAsync(token).ConfigureAwait(false))
        {
            NodeId owner = PersistenceIds.NodeOf(id);
            if (owner.IsNone || (owner == node && streams.ContainsKey(PersistenceIds.StreamOf(id))))
            {
                continue;
            }

            // A node that has started on this disk and waited for its restore has left an unused journal for each stream.
            if (owner != node || !await JournalUse.IsUnusedAsync(system, plugin, id).ConfigureAwait(false))
            {
                throw NotEmpty($"stream {PersistenceIds.StreamOf(id)} of node {owner}");
            }
        }

        Dictionary<StreamId, StreamRestore> free = [];
        foreach ((StreamId id, StreamRestore stream) in streams)
        {
            if (await stream.IsFreeAsync(token).ConfigureAwait(false))
            {
                free.Add(id, stream);
            }
        }

        // A released stream may have taken writes since, so it is never written again.
        bool isRepetition = (free.Count > 0 || options.MayBeComplete) && streams.Values.All(s => s.HasSameIdentity);
        if (streams.Values.Except(free.Values).FirstOrDefault() is { } inUse && !isRepetition)
        {
            throw NotEmpty($"stream {inUse.Backup.Label} of node {node}");
        }

        return free;

        BackupException NotEmpty(string what) => new(
            $"The storage{(inventory is null ? "" : $" at {inventory.Place}")} is not empty: it holds {what}. Nothing was restored. "
            + "Restore into an empty data folder, and keep the old one until the new cluster works.");
    }

    /// <summary>
    /// Writes the streams into the node's storage, from the rebuilt catalogs and the backups. All streams are marked as unfinished before
    /// the first is filled, and released after the last, so that none can start empty beside restored ones.
    /// </summary>
    private static async Task WriteAsync(
        IEnumerable<BackupInput> inputs,
        IEnumerable<RestoredCatalog> catalogs,
        Dictionary<StreamId, StreamRestore> streams,
        IProgress<BackupProgress>? progress,
        CancellationToken token)
    {
        await Task.WhenAll(streams.Values.Select(s => s.BeginAsync(token))).ConfigureAwait(false);
        HashSet<StreamId> open = [.. streams.Keys];
        foreach (RestoredCatalog catalog in catalogs)
        {
            await BackupPipe.ReadAsync(catalog.WriteAsync, bytes => FillAsync(new(bytes, "The restored catalog", progress)), token)
                .ConfigureAwait(false);
        }

        foreach (BackupInput input in inputs)
        {
            await input(progress, FillAsync).ConfigureAwait(false);
        }

        if (open.Count > 0)
        {
            throw new BackupException("A backup file was replaced during the restore. Run the restore again.");
        }

        await Task.WhenAll(streams.Values.Select(s => s.FinishAsync())).ConfigureAwait(false);

        // Passes over other nodes' streams, and over copies that the plan has not chosen.
        async Task<BackupReader> FillAsync(BackupReader reader)
        {
            while (await reader.ReadAsync(token).ConfigureAwait(false))
            {
                StreamBackup backup = reader.Streams[^1];
                if (open.Contains(backup.Id) && streams[backup.Id].Backup == backup)
                {
                    await streams[backup.Id].WriteAsync(reader, token).ConfigureAwait(false);
                    if (reader.IsStreamComplete)
                    {
                        open.Remove(backup.Id);
                    }
                }
            }

            return reader;
        }
    }
}
