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
    /// <summary>The name of the empty file that is in the node's state directory while the node cannot write its backups.</summary>
    private const string FailingFile = "backups-fail";

    /// <summary>The file that holds the path of the backup folder which this node has written to; null without a state directory.</summary>
    private readonly string? _memoPath = stateDirectory is null ? null : Path.Combine(stateDirectory, "backup-folder");

    /// <summary>
    /// True once the folder has existed in this process. If it is missing later, its mount is gone, and it is not created again.
    /// </summary>
    private bool _hasFound;

    /// <summary>
    /// True once this process has written a log file to the folder. Only then can it tell a folder that was emptied from a missing mount,
    /// by the size of the file system.
    /// </summary>
    private bool _hasWritten;

    /// <summary>
    /// The total size in bytes of the backup folder's file system at the last <see cref="OnWritten"/>; null if unknown. If the folder is
    /// later found empty on a file system of another size, its mount is taken to be missing.
    /// </summary>
    private long? _diskBytes;

    /// <summary>True if the memo file says that this node has written to this backup folder before. It reads that file.</summary>
    private bool HasUsedFolder => File.Exists(_memoPath) && File.ReadAllText(_memoPath) == folder;

    /// <summary>
    /// True if the node with this state directory was committing entries and could not back them up when it stopped. Its data may then be
    /// newer than its backups.
    /// </summary>
    public static bool HasFailed(string stateDirectory) => File.Exists(Path.Combine(stateDirectory, FailingFile));

    /// <summary>Creates the backup folder if it is new, and refuses one whose mount seems to be missing.</summary>
    /// <exception cref="IOException">The node has used the folder before, and now it is gone or empty.</exception>
    public void RequireFolder()
    {
        if (!Directory.Exists(folder))
        {
            if (_hasFound || HasUsedFolder)
            {
                throw new IOException("the folder is gone. Mount it again");
            }

            PartialFile.CreateFolder(folder);
        }
        else if (!FolderLayout.NodesIn(folder).Any() && HasUsedFolder && !WasEmptiedInPlace())
        {
            throw new IOException(
                "the folder is empty, although this node has written to it, so its mount may be missing. Mount it again. "
                + $"If it is empty on purpose, delete {_memoPath} on one node that writes to it");
        }

        _hasFound = true;
    }

    /// <summary>Records on the node's own disk that it commits entries and cannot back them up, for <see cref="HasFailed"/>.</summary>
    public void OnFailed() => TryChange(() => Write(Path.Combine(stateDirectory!, FailingFile), ""));

    /// <summary>Records on the node's own disk that it has written to this folder, and removes the marker of failing backups.</summary>
    public void OnWritten()
    {
        _diskBytes = DiskUsage.Of(folder)?.Total;
        _hasWritten = true;
        TryChange(() =>
        {
            File.Delete(Path.Combine(stateDirectory!, FailingFile));
            if (!HasUsedFolder)
            {
                Write(_memoPath!, folder);
            }
        });
    }

    /// <summary>Creates or replaces a text file that only its owner can read.</summary>
    private static void Write(string path, string text)
    {
        using FileStream file = OwnerOnly.Open(path, FileMode.Create, FileAccess.Write, FileShare.Read);
        file.Write(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>
    /// Changes files in the node's state directory, if it has one. I/O errors are ignored, so that they do not stop the backups.
    /// </summary>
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

    /// <summary>
    /// True if the empty folder is still on the file system that this process has written to, judging by that system's total size. Then its
    /// files were deleted, and the mount is not missing.
    /// </summary>
    private bool WasEmptiedInPlace() => _hasWritten && DiskUsage.Of(folder)?.Total == _diskBytes;
}
