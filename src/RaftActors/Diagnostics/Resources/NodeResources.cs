using System.Collections.Immutable;

namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>What is left of a node's disks and file descriptors, as last measured. Thread-safe; its properties never block.</summary>
internal sealed class NodeResources
{
    private readonly Lock _measuring = new();
    private ImmutableArray<Volume> _volumes = [];
    private volatile DiskSpace _space;
    private volatile bool _isLow;

    /// <summary>The disks that are being watched.</summary>
    public ImmutableArray<Volume> Volumes => _volumes;

    /// <summary>Null unless snapshots are stored in files.</summary>
    public Volume? Snapshots { get; set; }

    /// <summary>For states on disk. It is watched from the first such state on.</summary>
    public Volume? States { get; set; }

    public OpenFiles Files { get; set; } = new(static () => null);

    /// <summary>Null without a backup folder. The age is that of the oldest entry that the folder cannot restore.</summary>
    public Func<(TimeSpan Age, string? Problem)>? Backups { get; set; }

    /// <summary>While a member has less than the node had backed up, as on an old disk: the time of the node's last file before.</summary>
    public DateTimeOffset? RewoundFrom { get; set; }

    public DiskSpeed Speed { get; } = new();

    /// <summary>The worst of the disks that writes need.</summary>
    public DiskSpace Space => _space;

    /// <summary>One of the disks that writes need will soon be full, or is.</summary>
    public bool IsLow => _isLow;

    /// <summary>Null while this node has the disk space for writes.</summary>
    public string? WhyDiskFull =>
        Volumes.FirstOrDefault(static v => v is { IsNeededForWrites: true, Space: not DiskSpace.Enough }) is { } full
            ? $"the disk is full: {full}"
            : null;

    /// <summary>The warning before <see cref="WhyDiskFull"/>; null if there is none.</summary>
    public string? WhyDiskLow => Volumes.FirstOrDefault(static v => v.IsLow) is { } low ? $"disk space is low: {low}" : null;

    /// <summary>Null while this node has the file descriptors for a new replica with a state on disk.</summary>
    public string? WhyFilesLow => Files.RoomForNewStores == 0 ? $"too many open files: {Files}" : null;

    /// <summary>Measures a disk now, and with each <see cref="MeasureDisks"/>. It may block.</summary>
    public void Watch(Volume? volume)
    {
        if (volume is not null && ImmutableInterlocked.Update(ref _volumes, all => all.Contains(volume) ? all : all.Add(volume)))
        {
            MeasureDisks();
        }
    }

    /// <summary>It may block.</summary>
    public void MeasureDisks()
    {
        lock (_measuring)
        {
            DiskSpace worst = DiskSpace.Enough;
            foreach (Volume volume in Volumes)
            {
                volume.Update();
                worst = volume.IsNeededForWrites && volume.Space > worst ? volume.Space : worst;
            }

            _isLow = Volumes.Any(static volume => volume is { IsNeededForWrites: true, IsLow: true });
            _space = worst;
        }
    }
}
