using RaftActors.Storage;

namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>
/// The disk below one folder, and what its free space allows. Every threshold is a multiple of the <see cref="Floor"/>, and each state ends
/// at a higher one than it begins at. Thread-safe.
/// </summary>
/// <param name="kind">What the folder holds, such as <c>journal</c>.</param>
/// <param name="folder">The folder.</param>
/// <param name="floor">The setting <c>min-free-disk-space</c>; null for <c>auto</c>.</param>
/// <param name="measure">Asks the system. It may block.</param>
internal sealed class Volume(string kind, string folder, long? floor, Func<string, DiskUsage?> measure)
{
    // A percentage alone would refuse writes on a large disk with gigabytes left, and a fixed size would do so on an empty small one.
    private const long MaxAutoFloor = 128 << 20;
    private const int FloorsInDisk = 20;

    private volatile DiskUsage? _usage;
    private volatile DiskSpace _space;
    private volatile bool _isLow;

    public string Kind => kind;

    public string Folder => folder;

    /// <summary>False if a full disk there only prevents snapshots.</summary>
    public bool IsNeededForWrites { get; init; } = true;

    public ReserveFile? Reserve { get; init; }

    /// <summary>As of the last <see cref="Update"/>; null if the system does not say.</summary>
    public DiskUsage? Usage => _usage;

    public DiskSpace Space => _space;

    /// <summary>It is time to warn. Also true while the disk is full.</summary>
    public bool IsLow => _isLow;

    /// <summary>With less free space than this, the disk counts as full.</summary>
    public long Floor => FloorOf(_usage);

    /// <summary>Measures again. One call at a time.</summary>
    public void Update()
    {
        DiskUsage? usage = measure(folder);
        if (usage is not null && Reserve?.Adjust(usage.Free, FloorOf(usage)) == true)
        {
            usage = measure(folder);
        }

        _usage = usage;
        (long free, long least) = (usage?.Free ?? long.MaxValue, Floor);
        long warnAt = Math.Clamp((usage?.Total ?? 0) / 10, 3 * least, 8 * least);
        _isLow = free < (_isLow ? warnAt + (least / 2) : warnAt);
        _space = free < least / (_space == DiskSpace.Exhausted ? 3 : 4) ? DiskSpace.Exhausted
            : free < (_space == DiskSpace.Enough ? least : ResumeAt(least)) ? DiskSpace.Full
            : DiskSpace.Enough;
    }

    /// <summary>
    /// Checks that a copy fits. It must not make the node refuse writes. On a disk that is about full already it may use half of the floor,
    /// because a snapshot is what frees the log. It may block.
    /// </summary>
    /// <param name="bytes">What is still to be written, as far as that is known.</param>
    /// <param name="keep">What the first check of this copy has returned.</param>
    /// <returns>The space that this copy must leave free.</returns>
    /// <exception cref="IOException">It does not fit.</exception>
    public long Require(long bytes, long? keep = null)
    {
        if (measure(folder) is not { } usage || FloorOf(usage) is not (> 0 and var least))
        {
            return 0;
        }

        keep ??= usage.Free >= ResumeAt(least) ? least + (least / 4) : least / 2;
        return usage.Free - bytes >= keep
            ? keep.Value
            : throw new IOException(
                $"the disk is full: {folder} has {Size(usage.Free)} free, the copy needs at least {Size(bytes)} more, "
                + $"and {Size(keep.Value)} must stay free",
                Shortages.NoSpace);
    }

    public override string ToString() => $"{folder} has {Size(_usage?.Free ?? 0)} free" + (
        !IsNeededForWrites ? ""
        : _space == DiskSpace.Enough ? $", and counts as full below {Size(Floor)} (raft-actors.min-free-disk-space)"
        : $", and needs {Size(ResumeAt(Floor))} to take writes again. Free disk space, or enlarge the volume");

    private static long ResumeAt(long least) => least + (least / 2);

    private static string Size(long bytes) => bytes < 10 << 20 ? $"{bytes >> 10} KiB" : $"{bytes >> 20} MiB";

    private long FloorOf(DiskUsage? usage) => floor ?? Math.Min(MaxAutoFloor, (usage?.Total ?? 0) / FloorsInDisk);
}
