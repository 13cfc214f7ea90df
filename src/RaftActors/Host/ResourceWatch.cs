using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Storage;
using RaftActors.Threads;

namespace RaftActors.Internal.Host;

/// <summary>
/// Keeps a node's <see cref="NodeResources"/> current, and logs their changes. It tells no stream: each looks when it has work, so idle
/// ones stay idle.
/// </summary>
internal sealed class ResourceWatch(ActorSystem system, NodeEnvironment environment, ILoggingAdapter log)
{
    // The next measurement comes before a disk that is written to at this speed is full.
    private const long BytesInMillisecond = 1 << 20;
    private const int MinPauseMillis = 50;
    private const int MaxPauseMillis = 1000;

    private static readonly TimeSpan CountFilesEvery = TimeSpan.FromSeconds(5);

    private readonly NodeResources _resources = environment.Resources;
    private (bool IsLow, bool IsFull) _disk;
    private bool _areFilesLow;

    /// <summary>Before the first stream starts, which may need the reserve. In virtual time, the real machine has no influence.</summary>
    public void Start()
    {
        if (!OwnThread.IsAllowed(system))
        {
            return;
        }

        Config config = system.Settings.Config;
        string journal = LogStores.JournalOf(config);
        _resources.Watch(VolumeOf("journal", JournalInventory.IsWal(config, journal) ? config.GetString($"{journal}.directory") : null));
        string store = environment.SnapshotPlugin is { Length: > 0 } own ? own : config.GetString(SqlPlugin.SnapshotStoreKey, "");
        _resources.Snapshots = VolumeOf("snapshots", StoreFolder.OfSnapshots(system.Settings.Config, store), isNeededForWrites: false);
        _resources.Watch(_resources.Snapshots);
        _resources.States = VolumeOf("state", environment.StateDirectory);
        _resources.Files = OpenFiles.OfProcess;
        _resources.Files.Update();
        _ = RunAsync();
    }

    private Volume? VolumeOf(string kind, string? folder, bool isNeededForWrites = true) => string.IsNullOrEmpty(folder)
        ? null
        : new Volume(kind, folder, environment.Settings.MinFreeDiskSpace, DiskUsage.Of)
        {
            IsNeededForWrites = isNeededForWrites,
            Reserve = isNeededForWrites ? new ReserveFile(folder) : null,
        };

    private async Task RunAsync()
    {
        for (TimeSpan countedAt = environment.Clock.Now; ;)
        {
            long headroom = _resources.Volumes.Min(static volume => volume.Usage?.Free - volume.Floor) ?? long.MaxValue;
            await Task.Delay((int)Math.Clamp(headroom / BytesInMillisecond, MinPauseMillis, MaxPauseMillis)).ConfigureAwait(false);
            if (system.WhenTerminated.IsCompleted)
            {
                return;
            }

            _resources.MeasureDisks();
            LogDisks();
            if (environment.Clock.Now - countedAt >= CountFilesEvery)
            {
                countedAt = environment.Clock.Now;
                _resources.Files.Update();
                LogFiles();
            }
        }
    }

    private void LogDisks()
    {
        (string? low, string? full) = (_resources.WhyDiskLow, _resources.WhyDiskFull);
        if (full is not null && !_disk.IsFull)
        {
            ResourceLogLines.DiskFull(log, full);
        }
        else if (full is null && _disk.IsFull)
        {
            ResourceLogLines.DiskHasSpace(log);
        }
        else if (low is not null && !_disk.IsLow)
        {
            ResourceLogLines.DiskLow(log, low);
        }

        _disk = (low is not null, full is not null);
    }

    private void LogFiles()
    {
        string? why = _resources.WhyFilesLow;
        if (why is not null && !_areFilesLow)
        {
            ResourceLogLines.FilesLow(log, why);
        }

        _areFilesLow = why is not null;
    }
}
