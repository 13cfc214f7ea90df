using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// Copies a snapshot that this member has asked for, a few blocks at a time. Raft's own transfer cannot do that: a member declines a
/// snapshot whose entries it has.
/// </summary>
/// <remarks>It hands each request to its actor, which sends it and calls <see cref="Repeat"/> after the retry interval.</remarks>
internal sealed class SnapshotFetch(FetchSnapshot request, StreamContext member, RaftClock clock, ILoggingAdapter log, IActorRef actor)
    : IDisposable
{
    private readonly CancellationTokenSource _cancelled = new();
    private readonly RateLimitedLog _progress = RateLimitedLog.ForProgress(null);
    private readonly ConcurrentDictionary<int, Asked> _asked = new();
    private readonly BlockWindow _window = new(member.Settings.ElectionTimeoutMin);
    private volatile Wanted? _wanted;
    private volatile bool _hasEnded;
    private int _nextToAsk;

    public bool HasEnded => _hasEnded;

    private LogIndex Index => request.Snapshot.Last.Index;

    /// <summary>The other end. It keeps nothing between two requests.</summary>
    public static async Task<ReplicaMessage> ServeAsync(Lazy<SnapshotStorage> storage, StateBlockWanted wanted)
    {
        try
        {
            SnapshotSource source = new(storage.Value, await storage.Value.LoadHeaderAsync(wanted.Snapshot).ConfigureAwait(false), 1);
            ReadOnlyMemory<byte> data = (await source.ReadAsync(wanted.Block).ConfigureAwait(false)).Data;
            return new StateBlock(wanted.Snapshot, wanted.Block, source.Header.Blocks.Count, source.Header.Checksum, data);
        }
        catch (Exception e)
        {
            // Snapshot store plugins may throw anything.
            return new StateRefused(e.Message);
        }
    }

    /// <summary>Cancels the copy. A write that is under way is still awaited, so the token must stay usable.</summary>
    public void Dispose() => _cancelled.Cancel();

    /// <summary>Ends, never with an exception, when nothing is being written any more.</summary>
    public async Task<SnapshotFetched> RunAsync(Lazy<SnapshotStorage> storage)
    {
        SnapshotSink? sink = null;
        try
        {
            sink = new(storage.Value, Index);
            Throttle throttle = new(member.Settings.SnapshotBytesPerSecond);
            StateBlock? block = null;
            do
            {
                if ((block = await AskAsync(sink.Blocks, block).ConfigureAwait(false)) is null)
                {
                    return Failed($"the copy from member {request.Source} makes no progress; repeat the request");
                }

                if (_progress.MayWrite(clock.Now, out _))
                {
                    ReplicaLogLines.Rebuilding(log, member.Id, member.Self, request.Source, block.Block + 1, block.Blocks);
                }

                sink.ExpectedBytes = (block.Blocks - 1L) * block.Data.Length;
                await sink.AppendAsync(block.Data).ConfigureAwait(false);
                await throttle.WaitAsync(clock, block.Data.Length, _cancelled.Token).ConfigureAwait(false);
                _cancelled.Token.ThrowIfCancellationRequested();
            }
            while (sink.Blocks < block.Blocks);

            return sink.Checksum == block.Checksum
                ? new SnapshotFetched(Index, (await sink.CompleteAsync(request.Snapshot).ConfigureAwait(false)).TotalSize, null)
                : Failed($"the snapshot of member {request.Source} has a wrong checksum");
        }
        catch (Exception e)
        {
            if (sink is { Blocks: > 0 } && StorageTrouble.IsFull(e))
            {
                await sink.DiscardAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return Failed(_cancelled.IsCancellationRequested
                ? $"the copy from member {request.Source} was interrupted; repeat the request"
                : $"the snapshot could not be stored: {e.GetBaseException().Message}");
        }
        finally
        {
            _hasEnded = true;
            _asked.Clear();
        }
    }

    /// <summary>Blocks may be repeated or late.</summary>
    public void OnBlock(NodeId from, StateBlock block)
    {
        if ((from, block.Snapshot) == (request.Source, Index) && !block.Data.IsEmpty && _asked.TryGetValue(block.Block, out var asked))
        {
            asked.Answer.TrySetResult(block);
        }
    }

    /// <summary>Asks again for the missing blocks, until the next one to store has been missing for <c>snapshot-timeout</c>.</summary>
    public void Repeat()
    {
        if (_wanted is not { Answer.Task.IsCompleted: false } wanted || _cancelled.IsCancellationRequested)
        {
            return;
        }

        if (clock.Now - wanted.Since > member.Settings.SnapshotTimeout)
        {
            wanted.Answer.TrySetResult(null);
            return;
        }

        foreach (int block in _asked.Where(static asked => !asked.Value.Answer.Task.IsCompleted).Select(static asked => asked.Key).Order())
        {
            Request(block);
        }
    }

    /// <summary>Also asks for the later blocks that fit into the window.</summary>
    private Task<StateBlock?> AskAsync(int block, StateBlock? previous)
    {
        TimeSpan now = clock.Now;
        if (previous is not null && _asked.TryRemove(block - 1, out Asked? answered))
        {
            _window.OnAnswered(answered.Sent, previous.Data.Length, now);
        }

        for (int end = Math.Clamp(previous?.Blocks ?? 1, block + 1, block + _window.Size); _nextToAsk < end; _nextToAsk++)
        {
            _asked[_nextToAsk] = new Asked(new(now, _nextToAsk - block + 1), new());
            Request(_nextToAsk);
        }

        _wanted = new Wanted(now, _asked[block].Answer);
        return _wanted.Answer.Task.WaitAsync(_cancelled.Token);
    }

    private void Request(int block) => actor.Tell(new SendBlockMessage(request.Source, new StateBlockWanted(Index, block)));

    private SnapshotFetched Failed(string reason) => new(Index, 0, reason);

    private sealed record Asked(BlockWindow.Sent Sent, TaskCompletionSource<StateBlock?> Answer);

    private sealed record Wanted(TimeSpan Since, TaskCompletionSource<StateBlock?> Answer);
}
