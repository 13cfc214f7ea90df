using System.Text;
using RaftActors.Disk;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Storage;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Tells a new backup folder from one whose mount is missing, by a file in the node's state directory that names the folder which it has
/// used. What a node wrote in place of a mount would be on its own disk, and hidden when the mount returns. The methods block.
/// </summary>
internal sealed class FolderMemo(string? stateDirectory, string folder)
{
    private const string FailingFile = "backups-fail";

    private readonly string? _path = stateDirectory is null ? null : Path.Combine(stateDirectory, "backup-folder");
    private bool _hasFound;
    private bool _hasWritten;
    private long? _diskBytes;

    private bool NamesFolder => File.Exists(_path) && File.ReadAllText(_path) == folder;

    /// <summary>Whether the node with this state directory has stopped while it took entries, and could not save them.</summary>
    public static bool HasFailed(string stateDirectory) => File.Exists(Path.Combine(stateDirectory, FailingFile));

    /// <summary>Creates the folder if it is new.</summary>
    /// <exception cref="IOException">It is not the one that this node has used.</exception>
    public void RequireFolder()
    {
        if (!Directory.Exists(folder))
        {
            PartialFile.CreateFolder(_hasFound || NamesFolder ? throw new IOException("the folder is gone. Mount it again") : folder);
        }
        else if (!FolderLayout.NodesIn(folder).Any() && NamesFolder && !WasEmptiedInPlace())
        {
            throw new IOException(
                "the folder is empty, although this node has written to it, so its mount may be missing. Mount it again. "
                + $"If it is empty on purpose, delete {_path} on one node that writes to it");
        }

        _hasFound = true;
    }

    /// <summary>The node takes entries, and cannot save them.</summary>
    public void OnFailed() => TryChange(() => Write(Path.Combine(stateDirectory!, FailingFile), ""));

    /// <summary>The node has written a file to the folder.</summary>
    public void OnWritten()
    {
        _diskBytes = DiskUsage.Of(folder)?.Total;
        _hasWritten = true;
        TryChange(() =>
        {
            File.Delete(Path.Combine(stateDirectory!, FailingFile));
            if (!NamesFolder)
            {
                Write(_path!, folder);
            }
        });
    }

    private static void Write(string path, string text)
    {
        using FileStream file = OwnerOnly.Open(path, FileMode.Create, FileAccess.Write, FileShare.Read);
        file.Write(Encoding.UTF8.GetBytes(text));
    }

    private void TryChange(Action change)
    {
        try
        {
            if (stateDirectory is not null)
            {
                DiskSync.CreateFolder(stateDirectory);
                change();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A node whose own disk is full needs its backups all the more. The next series tries again.
        }
    }

    /// <summary>The folder is still on the file system to which this process has written. Its size tells that.</summary>
    private bool WasEmptiedInPlace() => _hasWritten && DiskUsage.Of(folder)?.Total == _diskBytes;
}
