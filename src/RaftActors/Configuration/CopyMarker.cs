using System.Globalization;
using System.Text;
using Akka.Configuration;
using RaftActors.Disk;

namespace RaftActors.Internal.Configuration;

/// <summary>
/// The file in a node's state directory that makes the node a copy: restored data for reading, which must not act on the world. It is
/// stored with the data and is no setting, because a copy is started with the settings of production.
/// </summary>
/// <param name="Node">The only member of every stream.</param>
/// <param name="Address">Its <c>host:port</c>.</param>
internal sealed record CopyMarker(NodeId Node, string Address)
{
    public const string DirectoryKey = "raft-actors.state-directory";

    /// <summary>The start of every message that explains what a copy does not do.</summary>
    public const string Reason = "this node is a copy that was restored for reading";

    private const string FileName = "copy";
    private const string Heading = "RaftActors copy 1";

    /// <inheritdoc cref="Find(string)"/>
    public static CopyMarker? Find(Config config) => Find(config.GetString(DirectoryKey, null) ?? "");

    /// <summary>Null if the node is no copy.</summary>
    /// <exception cref="RaftConfigurationException">The file exists, but cannot be read. Such a node must not start.</exception>
    public static CopyMarker? Find(string stateDirectory)
    {
        string path = Path.Combine(stateDirectory, FileName);
        if (stateDirectory.Length == 0 || !File.Exists(path))
        {
            return null;
        }

        try
        {
            return HeldFiles.Retry(path, () => File.ReadAllText(path)).ReplaceLineEndings("\n").Split('\n')
                is [Heading, var node, var address, "", ..]
                && uint.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) && id > 0
                && PeerAddress.IsValid(address)
                ? new(new NodeId(id), address)
                : throw Unreadable("is damaged, or from a later release", null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable($"cannot be read ({e.Message})", e);
        }

        RaftConfigurationException Unreadable(string why, Exception? cause) => new(
            DirectoryKey, stateDirectory, $"holds a copy, whose marker {path} {why}. Restore the copy again, into an empty folder", cause);
    }

    /// <summary>A restore calls this when it has found the log store empty, and before it writes the first stream.</summary>
    /// <param name="stateDirectory">That of the restored node.</param>
    /// <param name="copy">The marker to write and sync; null if the restore is for production.</param>
    /// <exception cref="BackupException">The folder belongs to a node of the other kind, or writing failed.</exception>
    public static void Prepare(string stateDirectory, CopyMarker? copy)
    {
        string path = Path.Combine(stateDirectory, FileName);
        bool isMarked = stateDirectory.Length > 0 && File.Exists(path);
        try
        {
            // The state directory is a setting of its own, so it may be that of production although the log store is empty.
            if (copy is null ? isMarked : !isMarked && IsUsed(stateDirectory))
            {
                throw new BackupException(
                    $"The state directory {stateDirectory} is not empty: it belongs to {(isMarked ? "a copy" : "a node that is no copy")}. "
                    + "Nothing was restored. Restore into an empty data folder.");
            }

            copy?.Write(Path.GetFullPath(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"The restore failed: the marker {path} could not be written: {e.Message}", e);
        }
    }

    /// <summary>Checks that the settings name no other node. An application that starts its streams in code may name none at all.</summary>
    /// <exception cref="RaftConfigurationException">They name one, or give this node another ID or address.</exception>
    public void Check(IReadOnlyDictionary<NodeId, string> nodes)
    {
        if (nodes.Any(n => n.Key != Node || !$"@{n.Value}".EndsWith($"@{Address}", StringComparison.OrdinalIgnoreCase)))
        {
            throw new RaftConfigurationException(
                "raft-actors.nodes",
                string.Join(", ", nodes.Select(n => $"{n.Key} = {n.Value}")),
                $"must be {{ {Node} = \"{Address}\" }} and no more, because {Reason}. Give it a configuration that lists only itself");
        }
    }

    private static bool IsUsed(string directory) => Directory.Exists(directory)
        && ((string[])["*-state", "crashes-*"]).Any(pattern => Directory.EnumerateFileSystemEntries(directory, pattern).Any());

    // Not replaced atomically: a partial file also keeps the node from starting, and the restore has to be repeated anyway.
    private void Write(string path)
    {
        string folder = Path.GetDirectoryName(path)!;
        DiskSync.CreateFolder(folder);
        using (FileStream file = OwnerOnly.Open(path, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0))
        {
            file.Write(Encoding.UTF8.GetBytes($"{Heading}\n{Node}\n{Address}\n"));
            DiskSync.Sync(file);
        }

        DiskSync.SyncFolder(folder);
    }
}
