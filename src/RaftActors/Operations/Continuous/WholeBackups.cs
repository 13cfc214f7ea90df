using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Takes the whole backups that this node has claimed for its streams: copies of a stream's complete state, from which a restore replays
/// the later entries. They run in the background of the loop that saves those entries, and only that loop calls this class.
/// </summary>
internal sealed class WholeBackups(RaftStreams node)
{
    /// <summary>The most whole backups that run at once. More than one runs only if the earlier ones are slow.</summary>
    private const int MaxRunning = 4;

    /// <summary>How many compressed bytes are collected before they are written to the backup's file.</summary>
    private const int WriteBytes = 1 << 20;

    /// <summary>The Zstandard level of whole backups.</summary>
    private const int CompressionLevel = 3;

    /// <summary>
    /// How long a whole backup runs alone. After that, as with a state machine that hangs, the next one may begin beside it.
    /// </summary>
    private static readonly TimeSpan ExclusiveTime = TimeSpan.FromSeconds(20);

    /// <summary>
    /// A whole backup fails if one write to the folder takes longer, or if it has run longer while the node's disk is low on space. It must
    /// not go on, because it keeps old snapshots on that disk.
    /// </summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// A whole backup is cancelled if its member makes no progress for this long, as when a snapshot never ends, so that other streams get
    /// their turn.
    /// </summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(15);

    /// <summary>The base of the pause before a failed whole backup is retried. Ten times the attempt's duration is added to it.</summary>
    private static readonly TimeSpan MinRetryPause = TimeSpan.FromSeconds(15);

    /// <summary>The longest pause before a failed whole backup is retried, if the stream cannot be restored at all without it.</summary>
    private static readonly TimeSpan MaxUrgentPause = TimeSpan.FromMinutes(1);

    /// <summary>The whole backups that are running, or whose results have not been collected yet.</summary>
    private readonly List<Job> _jobs = [];

    /// <summary>Completes when one of the running backups ends, which wakes the backup loop; null while none runs.</summary>
    public Task? NextCompletion => _jobs.Count == 0 ? null : Task.WhenAny(_jobs.Select(job => job.Task));

    private RaftClock Clock => node.Environment.Clock;

    /// <summary>Tells each stream whose whole backup has ended whether it succeeded, and after a failure when to retry.</summary>
    public void CollectResults()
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
            if (job.Stream.Saved.LacksWhole && pause > MaxUrgentPause)
            {
                pause = MaxUrgentPause;
            }

            if (pause > node.Settings.Backup!.WholeInterval)
            {
                pause = node.Settings.Backup.WholeInterval;
            }

            job.Stream.Claim.OnFailed(job.Task.Exception?.FullMessage(), Clock.Now + pause);
        }
    }

    /// <summary>
    /// Starts one of the claimed whole backups, unless too many are running or one has just begun. Streams that cannot be restored without
    /// one come first. A member that is no longer up to date with a leader gives up its claim.
    /// </summary>
    public void StartNext(IEnumerable<StreamBackups> streams, SeriesWriter writer)
    {
        if (_jobs.Count >= MaxRunning || _jobs.Exists(job => Clock.Now - job.Began < ExclusiveTime))
        {
            return;
        }

        IEnumerable<StreamBackups> waiting =
            streams.Where(stream => stream.Claim.IsCopying && !_jobs.Exists(job => job.Stream == stream));
        foreach (StreamBackups stream in waiting.OrderBy(stream => !stream.Saved.LacksWhole))
        {
            if (stream is { Term: > 0, Key: var key })
            {
                _jobs.Add(new Job(stream, key, Clock.Now, Task.Run(() => TakeAsync(stream, key, writer))));
                return;
            }

            stream.Claim.OnFailed(null, Clock.Now);
        }
    }

    /// <summary>Takes a backup of one stream, verifies and compresses it, and publishes it as a file in this node's folder.</summary>
    /// <returns>The description of that file for the stream's chain.</returns>
    private async Task<Chain.WholeBackup> TakeAsync(StreamBackups stream, StreamKey key, SeriesWriter writer)
    {
        TimeSpan began = Clock.Now;
        NodeResources resources = node.Environment.Resources;

        // The backup's date. It is set when the stream record arrives, so all its entries were committed before.
        long time = 0;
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
            CompressionStream zstd = new(packed, CompressionLevel);
            zstd.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
            BackupReader reader = new(bytes, "The backup", null, zstd) { OnStream = _ => time = Clock.Date.ToUnixTimeMilliseconds() + 1 };
            await using (zstd.ConfigureAwait(false))
            {
                while (await reader.ReadAsync(CancellationToken.None).ConfigureAwait(false))
                {
                    if (packed.Length >= WriteBytes)
                    {
                        await WriteAsync(packed).ConfigureAwait(false);
                    }
                }
            }

            await WriteAsync(packed).ConfigureAwait(false);
            return stream.HasKey(key) ? reader.Streams[0] : throw new BackupException("the stream has begun another history meanwhile");
        }

        Task WriteAsync(MemoryStream packed)
        {
            if (resources.IsLow && Clock.Now - began > WriteTimeout)
            {
                throw new BackupException($"it keeps old snapshots, and {resources.WhyDiskLow}");
            }

            byte[] bytes = packed.ToArray();
            packed.SetLength(0);
            silence.CancelAfter(MaxSilence);
            writing = OwnThread.Run(() => file.Write(bytes));
            return writing.WaitAsync(WriteTimeout, CancellationToken.None);
        }
    }

    /// <summary>A whole backup that has been started, with the stream's key and the time on the node's clock at its start.</summary>
    private sealed record Job(StreamBackups Stream, StreamKey Key, TimeSpan Began, Task<Chain.WholeBackup> Task);
}
