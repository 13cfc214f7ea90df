using System.Globalization;
using System.Text;
using Akka.Configuration;
using RaftActors.Disk;

namespace RaftActors.Internal.Configuration;

/// <summary>
/// The file in a node's state directory that marks restored data which must not act on the world: a copy for reading, or a node of a
/// rehearsal. It is stored with the data and is no setting, because both are started with the settings of production.
/// </summary>
/// <param name="Node">The only member of every stream of a copy; none for a <see cref="Rehearsal"/>.</param>
/// <param name="Address">Its <c>host:port</c>.</param>
internal sealed record CopyMarker(NodeId Node, string Address)
{
    public const string DirectoryKey = "raft-actors.state-directory";

    /// <summary>The start of every message that explains what a copy does not do.</summary>
    public const string Reason = "this node is a copy that was restored for reading";

    private const string FileName = "copy";
    private const string Heading = "RaftActors copy 1";
    private const string RehearsalHeading = "RaftActors rehearsal 1";

    /// <summary>The marker of every node of a rehearsal, which keeps its configured members and addresses.</summary>
    public static CopyMarker Rehearsal { get; } = new(NodeId.None, "");

    public bool IsRehearsal => Node.IsNone;

    /// <summary>Null for production.</summary>
    public static CopyMarker? For(RestorePurpose? purpose) => purpose == RestorePurpose.Rehearsal ? Rehearsal : null;

    /// <summary>What health and the log say about a rehearsal.</summary>
    public static string RehearsalReason(bool runsNoJobs) =>
        $"this cluster is a rehearsal of a restore, which {(runsNoJobs ? "runs no jobs" : "runs its jobs")} and writes no backups";

    /// <summary>Whether a member's health says no more than that it is marked.</summary>
    public static bool IsReason(string? health) => health == Reason || health == RehearsalReason(true) || health == RehearsalReason(false);

    /// <inheritdoc cref="Find(string)"/>
    public static CopyMarker? Find(Config config) => Find(config.GetString(DirectoryKey, null) ?? "");

    /// <summary>Null for a node of production.</summary>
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
            string[] lines = HeldFiles.Retry(path, () => File.ReadAllText(path)).ReplaceLineEndings("\n").Split('\n');
            if (lines is [RehearsalHeading, "", ..])
            {
                return Rehearsal;
            }

            return lines is [Heading, var node, var address, "", ..]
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
        // The state directory is a setting of its own, so it may be that of production although the log store is empty.
        bool isMarked = stateDirectory.Length > 0 && File.Exists(Path.Combine(stateDirectory, FileName));
        if (copy is null ? isMarked : !isMarked && IsUsed(stateDirectory))
        {
            string owner = isMarked ? "a copy or a rehearsal" : "a node that is no copy or rehearsal";
            throw new BackupException(
                $"The state directory {stateDirectory} is not empty: it belongs to {owner}. Nothing was restored. Restore into an empty "
                + "data folder.");
        }

        copy?.Write(stateDirectory);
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

    /// <summary>Whether a node has run with this state directory. One that cannot be read counts as used.</summary>
    public static bool IsUsed(string directory)
    {
        try
        {
            return Directory.Exists(directory) && ((string[])["*-state", "crashes-*", "backup-folder"])
                .Any(pattern => Directory.EnumerateFileSystemEntries(directory, pattern).Any());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    /// <summary>Writes the marker atomically, and syncs it.</summary>
    /// <exception cref="RaftConfigurationException">The node has no state directory.</exception>
    /// <exception cref="BackupException">Writing failed.</exception>
    public void Write(string stateDirectory)
    {
        if (stateDirectory.Length == 0)
        {
            throw new RaftConfigurationException(DirectoryKey, null, "must be set, so that the node remembers that it is no production");
        }

        string path = Path.GetFullPath(Path.Combine(stateDirectory, FileName));
        try
        {
            DurableFile.Write(path, Encoding.UTF8.GetBytes(IsRehearsal ? $"{RehearsalHeading}\n" : $"{Heading}\n{Node}\n{Address}\n"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"The marker {path} could not be written: {e.Message}", e);
        }
    }
}
