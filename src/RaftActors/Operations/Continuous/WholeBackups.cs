using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Takes the whole backups that this node's streams have taken on, beside the loop that saves their entries.</summary>
internal sealed class WholeBackups(RaftStreams node)
{
    private const int MaxRunning = 4;
    private const int WriteBytes = 1 << 20;
    private const int Level = 3;

    /// <summary>They run one at a time, but one that takes this long, as with a state machine that hangs, lets the next begin.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <summary>A backup keeps old snapshots on the node's disk, so it ends if the folder takes longer for a write.</summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A member that gives nothing for this long, as when its snapshot never ends, leaves its turn to the other streams.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan MinRetryPause = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MaxUrgentPause = TimeSpan.FromMinutes(1);

    private readonly List<Job> _jobs = [];

    /// <summary>Completes when one of the running backups ends.</summary>
    public Task? Next => _jobs.Count == 0 ? null : Task.WhenAny(_jobs.Select(job => job.Task));

    private RaftClock Clock => node.Environment.Clock;

    /// <summary>Tells the streams about the backups that have ended.</summary>
    public void Collect()
    {
        foreach (Job job in _jobs.FindAll(job => job.Task.IsCompleted))
        {
            _jobs.Remove(job);
            if (job.Task.IsCompletedSuccessfully)
            {
                job.Stream.OnWholeTaken(job.Key, job.Task.Result);
                continue;
            }

            // A stream that cannot be restored at all does not wait for long, whatever the attempt has cost.
            TimeSpan pause = Backoff.AfterAttempt(Clock.Now - job.Began, MinRetryPause);
            pause = job.Stream.IsUnrooted && pause > MaxUrgentPause ? MaxUrgentPause : pause;
            pause = pause > node.Settings.Backup!.WholeInterval ? node.Settings.Backup.WholeInterval : pause;
            job.Stream.OnWholeFailed(job.Task.Exception?.FullMessage(), Clock.Now + pause);
        }
    }

    /// <summary>Begins the next backup, if it is time. Streams that cannot be restored without one come first.</summary>
    public void Continue(IEnumerable<StreamBackups> streams, SeriesWriter writer)
    {
        if (_jobs.Count >= MaxRunning || _jobs.Exists(job => Clock.Now - job.Began < Patience))
        {
            return;
        }

        IEnumerable<StreamBackups> waiting = streams.Where(stream => stream.IsCopying && !_jobs.Exists(job => job.Stream == stream));
        foreach (StreamBackups stream in waiting.OrderBy(stream => !stream.IsUnrooted))
        {
            if (stream is { Term: > 0, Key: var key })
            {
                _jobs.Add(new Job(stream, key, Clock.Now, Task.Run(() => TakeAsync(stream, key, writer))));
                return;
            }

            stream.OnWholeFailed(null, Clock.Now);
        }
    }

    private async Task<Chain.Root> TakeAsync(StreamBackups stream, StreamKey key, SeriesWriter writer)
    {
        (TimeSpan began, long time, NodeResources resources) = (Clock.Now, 0, node.Environment.Resources);
        PartialFile file = await OwnThread.Run(() => new PartialFile(writer.Folder, resources)).ConfigureAwait(false);
        Task writing = Task.CompletedTask;
        using CancellationTokenSource silence = new(MaxSilence);
        try
        {
            BackupSource source = new(node.ActorSystem, node.Environment, node.Backups.Pins, [stream.Stream])
            {
                OnCopying = _ => silence.CancelAfter(MaxSilence),
            };
            StreamBackup backup = await BackupPipe.ReadAsync(source.WriteAsync, CompressAsync, silence.Token).ConfigureAwait(false);
            string name = FolderLayout.NewWhole(key, backup.LastIndex.Value, time);
            await OwnThread.Run(() => file.Publish(Path.Combine(writer.Folder, FolderLayout.Wholes, name))).ConfigureAwait(false);
            return new(backup.LastIndex.Value, time, backup.EffectiveVersion, backup.Bytes, $"{writer.Name}/{FolderLayout.Wholes}/{name}");
        }
        catch (OperationCanceledException) when (silence.IsCancellationRequested)
        {
            throw new BackupException($"the member has given nothing of its state for {MaxSilence.TotalMinutes} minutes");
        }
        finally
        {
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await OwnThread.Run(file.Dispose).ConfigureAwait(false);
        }

        async Task<StreamBackup> CompressAsync(Stream bytes)
        {
            using MemoryStream packed = new();
            CompressionStream zstd = new(packed, Level);
            zstd.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
            BackupReader reader = new(bytes, "The backup", null, zstd) { OnStream = _ => time = Clock.Date.ToUnixTimeMilliseconds() + 1 };
            await using (zstd.ConfigureAwait(false))
            {
                while (await reader.ReadAsync(CancellationToken.None).ConfigureAwait(false))
                {
                    await (packed.Length < WriteBytes ? Task.CompletedTask : WriteAsync(packed)).ConfigureAwait(false);
                }
            }

            await WriteAsync(packed).ConfigureAwait(false);
            return stream.IsIn(key) ? reader.Streams[0] : throw new BackupException("the stream has begun another history meanwhile");
        }

        Task WriteAsync(MemoryStream packed)
        {
            byte[] bytes = resources.IsLow && Clock.Now - began > WriteTimeout
                ? throw new BackupException($"it keeps old snapshots, and {resources.WhyDiskLow}")
                : packed.ToArray();
            packed.SetLength(0);
            silence.CancelAfter(MaxSilence);
            return (writing = OwnThread.Run(() => file.Write(bytes))).WaitAsync(WriteTimeout, CancellationToken.None);
        }
    }

    private sealed record Job(StreamBackups Stream, StreamKey Key, TimeSpan Began, Task<Chain.Root> Task);
}
