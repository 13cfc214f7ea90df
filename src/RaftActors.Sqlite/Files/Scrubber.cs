using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Files;

/// <summary>
/// Runs the <see cref="ContentCheck"/> now and then, for a hundredth of the time. It has no timer: the store asks it after batches and
/// digests. It goes by the machine's clock, because it paces the use of this machine's disk and decides nothing for a sound store.
/// </summary>
internal sealed class Scrubber(string file, StoreOptions options, FailureLatch failure, CancellationToken closing)
{
    private const int PauseForEachMillisecond = 100;
    private const int MaxFirstIntervals = 15;
    private const long BytesForEachFirstInterval = 64 << 20;

    private static readonly SemaphoreSlim OneInProcess = new(1);

    private readonly Lock _gate = new();
    private long _dueAt;
    private ulong _drift;
    private int _generation;
    private bool _isRunning;

    /// <summary>What the rows add up to, less the stored sums. Commands change both alike, so it stays valid.</summary>
    public ulong Drift => Volatile.Read(ref _drift);

    private long Interval => (long)options.ScrubInterval.TotalMilliseconds;

    /// <summary>The start of a large store must not compete with reading all of it.</summary>
    public void OnOpened(long bytes)
    {
        _dueAt = Environment.TickCount64 + (Interval * Math.Min(MaxFirstIntervals, 1 + (bytes / BytesForEachFirstInterval)));
        if (bytes <= options.SmallBytes)
        {
            Scrub(_generation);
        }
    }

    /// <summary>Another program has committed something.</summary>
    public void OnForeignWrite(long bytes)
    {
        int generation;
        lock (_gate)
        {
            (generation, _dueAt) = (++_generation, 0);
        }

        if (bytes <= options.SmallBytes)
        {
            Scrub(generation);
        }
    }

    /// <summary>A version raise may have recomputed sums, which then include the drift.</summary>
    public void OnVersionRaised()
    {
        lock (_gate)
        {
            (_dueAt, _drift) = (_drift == 0 ? _dueAt : 0, 0);
            _generation++;
        }
    }

    public void Hasten() => Volatile.Write(ref _dueAt, 0);

    /// <summary>Only between batches.</summary>
    public void StartIfDue()
    {
        lock (_gate)
        {
            if (!_isRunning && Environment.TickCount64 >= _dueAt)
            {
                _isRunning = true;
                _ = ScrubAsync(_generation);
            }
        }
    }

    private async Task ScrubAsync(int generation)
    {
        await OneInProcess.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            await OwnThread.Run(() => Scrub(generation)).ConfigureAwait(false);
        }
        finally
        {
            OneInProcess.Release();
            Volatile.Write(ref _isRunning, false);
        }
    }

    private void Scrub(int generation)
    {
        long start = Environment.TickCount64;
        ulong? drift = null;
        try
        {
            closing.ThrowIfCancellationRequested();
            using ReadView view = new(file, options, failure, closing);
            drift = view.Use(ContentCheck.Run)?.Drift;
        }
        catch (Exception e) when (e is InvalidDataException or SqliteException or OperationCanceledException)
        {
            // The view has recorded damage. A lack of descriptors or memory only postpones the check.
        }

        lock (_gate)
        {
            if (generation == _generation)
            {
                long now = Environment.TickCount64;
                (_drift, _dueAt) = (drift ?? _drift, now + Math.Max(Interval, (now - start) * PauseForEachMillisecond));
            }
        }
    }
}
