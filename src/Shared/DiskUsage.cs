namespace RaftActors.Storage;

/// <summary>The size of a file system, and what an ordinary user may still write to it, in bytes.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal sealed record DiskUsage(long Free, long Total)
{
    /// <summary>Of the file system that holds this folder, or would hold it. Null if the system does not say. It may block.</summary>
    public static DiskUsage? Of(string folder)
    {
        try
        {
            folder = Path.GetFullPath(folder);
            while (!Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } parent)
            {
                folder = parent;
            }

            DriveInfo drive = new(folder);
            return drive.TotalSize is > 0 and var total ? new DiskUsage(drive.AvailableFreeSpace, total) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }
}
