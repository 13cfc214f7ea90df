using System.Text.Json;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Operations.Admission;
using RaftActors.Journal;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>Where the log of a node goes: into files below its data path, unless its settings name a journal.</summary>
internal static class DcfStorage
{
    /// <summary>The folders of the journal and the snapshot store, as settings to stand behind the node's own.</summary>
    /// <param name="own">The node's own settings; what they name stays.</param>
    /// <param name="folder">The node's folder.</param>
    public static Config Choose(Config own, string folder) => LogStores.NamedJournal(own) is not null
        ? RaftJournal.DefaultConfig()
        : ConfigurationFactory.ParseString($"{LogStores.SnapshotsKey} = {RaftJournal.SnapshotStorePluginId}\n{Folders(folder)}")
            .WithFallback(RaftJournal.DefaultConfig());

    /// <summary>Checks the parameters of the storage before the node writes its metadata.</summary>
    /// <exception cref="DcfConfigurationException">
    /// A path would change with the working directory, its volume is not mounted, or the journal has no use for a file size.
    /// </exception>
    public static void Check(Config config, string dataPath, bool hasFileSize)
    {
        string journal = LogStores.JournalOf(config);
        if (hasFileSize && journal != RaftJournal.JournalPluginId)
        {
            throw new DcfConfigurationException(
                $"{DcfParams.DataFileSize} is for the journal raft-actors.journal.wal; the journal of this node is \"{journal}\".");
        }

        RaftSettings settings = new(config);
        RunMode mode = RunModes.Of(settings);
        try
        {
            if (!LogStores.IsInMemory(config))
            {
                DataPaths.RequireFixed($"{DcfParams.DataPath} (DcfOptions.DataPath)", dataPath, mode);
            }

            DataPaths.Check(config, settings, mode);
        }
        catch (RaftActorsException e)
        {
            throw new DcfConfigurationException(e.Message, e);
        }
    }

    /// <summary>The folder of one node.</summary>
    public static string FolderOf(string dataPath, NodeId node) => Path.Combine(dataPath, node.ToString());

    // HOCON's quoted strings are those of JSON.
    private static string Folders(string folder) =>
        $"raft-actors.journal.wal.directory = {JsonSerializer.Serialize(Path.Combine(folder, "wal"))}\n"
        + $"raft-actors.snapshot-store.file.directory = {JsonSerializer.Serialize(Path.Combine(folder, "snapshots"))}";
}
