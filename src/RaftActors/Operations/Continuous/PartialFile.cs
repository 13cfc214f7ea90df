using RaftActors.Disk;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Storage;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>A file of a backup folder under a temporary name. It gets its own name only when it is durable. Every method blocks.</summary>
internal sealed class PartialFile : IDisposable
{
    /// <summary>The permissions of new folders (0700): backups hold all data, so only the node's user may read them.</summary>
    private const UnixFileMode OwnerFolder = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly FileStream _file;

    /// <summary>The node's own disks, which the file must not fill; null to write without that check.</summary>
    private readonly NodeResources? _resources;

    /// <summary>Creates an empty file with a temporary name in a node's folder, and that folder if it is missing.</summary>
    /// <param name="node">The node's folder within the backup folder.</param>
    /// <param name="resources">The node's own disks; null for a file that is too small to matter to them.</param>
    public PartialFile(string node, NodeResources? resources)
    {
        _resources = resources;
        RequireSpace(node);
        CreateFolder(node);
        string path = Path.Combine(node, FolderLayout.NewPartial());
        _file = OwnerOnly.Open(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Read, 0);
    }

    /// <summary>
    /// Creates a folder durably, for its owner only, unless it exists. Unlike <see cref="DiskSync.CreateFolder"/>, it takes no lock: if the
    /// backup folder hangs, nothing else may wait for it.
    /// </summary>
    public static void CreateFolder(string path)
    {
        if (!Directory.Exists(path))
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, OwnerFolder);
            DiskSync.SyncFolder(Path.GetDirectoryName(path)!);
        }
    }

    /// <summary>Appends bytes to the file, or throws if it shares a disk with the node's data whose space is low.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        RequireSpace(_file.Name);
        _file.Write(bytes);
    }

    /// <summary>Syncs the file and renames it to its final path, which must not exist. Readers thus never see an incomplete file.</summary>
    public void Publish(string path)
    {
        string folder = Path.GetDirectoryName(path)!;
        DiskSync.Sync(_file);
        _file.Dispose();
        CreateFolder(folder);
        HeldFiles.Retry(path, () => File.Move(_file.Name, path, overwrite: false));
        DiskSync.SyncFolder(folder);
    }

    /// <summary>Closes the file, and deletes it unless it has been published.</summary>
    public void Dispose()
    {
        try
        {
            _file.Dispose();
            File.Delete(_file.Name);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node deletes it after its next start.
        }
    }

    /// <summary>
    /// Throws if the path is on one of the node's data disks and that is low on space, so that the rest is left to the streams. The disk is
    /// recognized by its total size and free space.
    /// </summary>
    private void RequireSpace(string path)
    {
        if (_resources?.Volumes.FirstOrDefault(volume => volume.IsLow && IsSameDisk(volume.Usage, DiskUsage.Of(path))) is { } shared)
        {
            throw new IOException($"it is on the disk of the node's data, whose space is low: {shared}");
        }

        // The two were measured at different times.
        static bool IsSameDisk(DiskUsage? data, DiskUsage? backups) =>
            data is not null && backups?.Total == data.Total && backups.Free <= data.Free + (data.Total / 100);
    }
}
