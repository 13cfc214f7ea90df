using RaftActors.Disk;

namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>
/// A file without content that holds disk space, and is deleted when something has filled the disk. Elections, restarts and deletions
/// then still find the little space that they need. It outlives the process, which may have to start on a full disk.
/// </summary>
internal sealed class ReserveFile(string folder)
{
    public const string Name = "reserve.tmp";

    private const long MaxBytes = 64 << 20;

    // Writing that much takes longer than the pause between two measurements, so roomy disks need no such file.
    private const long NeededBelow = 4L << 30;

    private readonly string _path = Path.Combine(folder, Name);
    private long _freeBefore;

    /// <summary>True if that has changed the free space.</summary>
    public bool Adjust(long free, long floor)
    {
        // A program that is still writing would take the reserve too.
        bool hasSettled = free >= _freeBefore;
        _freeBefore = free;
        try
        {
            if (floor == 0 || (free < floor / 4 && hasSettled))
            {
                bool existed = File.Exists(_path);
                File.Delete(_path);
                return existed;
            }

            if (free >= 2 * floor && free < NeededBelow + floor && Directory.Exists(folder) && !File.Exists(_path))
            {
                long bytes = Math.Min(MaxBytes, floor / 2);
                using FileStream file = new(
                    _path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = bytes });
                file.SetLength(bytes);
                OwnerOnly.Restrict(new FileInfo(_path));
                return true;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node works without it, and the next measurement tries again.
        }

        return false;
    }
}
