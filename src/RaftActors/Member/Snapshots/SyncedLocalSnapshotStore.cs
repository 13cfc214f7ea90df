using System.Globalization;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using RaftActors.Disk;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// What streams use in place of Akka's local snapshot store, with the same folder and files. That store acknowledges a snapshot which
/// is not on disk yet, and a power cut after the log's compaction would then lose the state.
/// </summary>
internal sealed class SyncedLocalSnapshotStore : LocalSnapshotStore
{
    public const string FolderKey = LogStores.AkkaLocalSnapshots + ".dir";

    private readonly string _folder = Path.GetFullPath(FolderOf(Context.System.Settings.Config));

    /// <summary>The folder as it is configured.</summary>
    public static string FolderOf(Config config) => config.GetString(FolderKey, "snapshots");

    protected override void PreStart()
    {
        DiskSync.CreateFolder(_folder);
        base.PreStart();
    }

    protected override void Save(SnapshotMetadata metadata, object snapshot)
    {
        base.Save(metadata, snapshot);
        string name = string.Create(
            CultureInfo.InvariantCulture,
            $"snapshot-{Uri.EscapeDataString(metadata.PersistenceId)}-{metadata.SequenceNr}-{metadata.Timestamp.Ticks}");
        using (FileStream file = new(Path.Combine(_folder, name), FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete))
        {
            DiskSync.Sync(file);
        }

        DiskSync.SyncFolder(_folder);
    }
}
