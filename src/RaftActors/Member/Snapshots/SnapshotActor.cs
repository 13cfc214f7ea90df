using Akka.Actor;
using Akka.Event;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Scheduling;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// Everything about snapshots that takes time: completes those of this member, finds the one to start from, and sends and receives blocks.
/// The core decides what counts; nothing here does. Never blocks: each access to the store is a task whose outcome comes back as a message.
/// </summary>
[LogCategory("RaftActors.Snapshots")]
internal sealed class SnapshotActor(StreamContext member, RaftClock clock, Lazy<SnapshotStorage> storage) : UntypedActor, IWithTimers
{
    private const int MaxTries = 5;

    /// <summary>
    /// After failing for so many client timeouts, a peer gets the snapshot without its extension: the quorum may need it. A leader that is
    /// stopping or starting cannot add that either, but that ends sooner.
    /// </summary>
    private const int ExtensionTimeouts = 3;

    private readonly ILoggingAdapter _log = StreamLog.Of(Context, member.Definition);
    private readonly OutgoingSnapshots _outgoing =
        new(member.Settings.MaxSnapshotTransfers, member.Settings.SnapshotBytesPerSecond, member.Settings.ElectionTimeoutMin);

    private readonly Dictionary<NodeId, (TimeSpan First, TimeSpan Last)> _extensionFailures = [];
    private SnapshotExtension? _extension;
    private IncomingSnapshot? _incoming;
    private SnapshotFetch? _fetch;
    private TimeSpan _ignoresBlocksUntil;
    private bool _deleting;

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsStoreBusy => _incoming is { Busy: true } || _deleting;

    public static Props Props(StreamContext member, RaftClock clock, Lazy<SnapshotStorage> storage) =>
        ActorProps.Of(() => new SnapshotActor(member, clock, storage)).WithDispatcher(HoconNames.Consensus);

    protected override void PostRestart(Exception reason)
    {
        base.PostRestart(reason);
        Context.Parent.Tell(new SnapshotsRestarted());
    }

    protected override void PostStop()
    {
        _outgoing.Clear();
        _fetch?.Dispose();
        base.PostStop();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case FinishSnapshot finish:
                _ = FinishAsync(finish).PipeTo(Context.Parent, Self);
                break;
            case FindSnapshot find:
                _ = SnapshotSearch.RunAsync(storage, find.Compaction).PipeTo(Context.Parent, Self);
                break;
            case DeleteUnfinishedSnapshots delete:
                _deleting = true;
                _ = DeleteUnfinishedAsync(delete).PipeTo(Self);
                break;
            case SnapshotsDeleted deleted:
                _deleting = false;
                Context.Parent.Tell(deleted);
                break;
            case PruneSnapshots prune:
                _ = PruneAsync(prune.Below, prune.Except);
                Context.Parent.Tell(new PruningBegun(prune.Newest));
                break;
            case DeleteExports delete:
                _ = PruneAsync(delete.Below, delete.Except)
                    .PipeTo(Context.Parent, Self, () => new SnapshotsDeleted(), _ => new SnapshotsDeleted());
                break;
            case SnapshotExtension extension:
                _extension = extension;
                break;
            case Effect.SendSnapshot send:
                Begin(send);
                break;
            case Effect.StopSendingSnapshot stop:
                End(stop.Peer);
                break;
            case Effect.SnapshotAcknowledged acknowledged:
                OnAcknowledged(acknowledged);
                break;
            case StopTransfers:
                foreach (NodeId peer in _outgoing.Clear())
                {
                    CancelTimers(peer);
                }

                break;
            case TransferRead read when _outgoing.Find(read.Peer) != read.Transfer:
                // That transfer has ended or was restarted.
                break;
            case NotRead read:
                OnUnreadable(read.Peer, read.Transfer, read.Error);
                break;
            case HeaderRead read:
                read.Transfer.Source = new SnapshotSource(storage.Value, read.Header);
                SendNext(read.Peer, read.Transfer);
                break;
            case SendNow now:
                ReadBlock(now.Peer);
                break;
            case BlockRead read:
                OnBlock(read);
                break;
            case BlockUnanswered unanswered:
                OnUnanswered(unanswered.Peer);
                break;
            case Effect.StoreSnapshotBlock store:
                Store(store);
                break;
            case BlockStored stored:
                OnStored(stored);
                break;
            case FetchSnapshot request:
                _fetch?.Dispose();
                _fetch = new SnapshotFetch(request, member, clock, _log, Self);
                _ = _fetch.RunAsync(storage).PipeTo(Context.Parent, Self);
                break;
            case SendBlockMessage request:
                Timers.StartPeriodicTimer(nameof(RepeatRequest), new RepeatRequest(), member.Settings.SnapshotRetryInterval);
                Context.Parent.Tell(request);
                break;
            case RepeatRequest when _fetch is { HasEnded: false }:
                _fetch.Repeat();
                break;
            case RepeatRequest:
                Timers.Cancel(nameof(RepeatRequest));
                break;
            case CancelFetch:
                _fetch?.Dispose();
                break;
            case BlockMessageReceived received:
                OnBlockMessage(received.From, received.Message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private async Task<object> FinishAsync(FinishSnapshot finish)
    {
        try
        {
            await finish.Written.ConfigureAwait(false);
            long bytes = finish.Content is null ? 0 : (await finish.Content.CompleteAsync(finish.Info).ConfigureAwait(false)).TotalSize;
            return new SnapshotOnDisk(finish.Info, bytes);
        }
        catch (Exception e)
        {
            // User code and plugins throw what they like; whatever it is, there is no snapshot, and its blocks may be what fills the disk.
            await DiscardAsync(finish.Content?.Sink).ConfigureAwait(false);
            return new SnapshotNotTaken(StorageTrouble.Say(e), e, Never: false);
        }
    }

    private async Task<SnapshotsDeleted> DeleteUnfinishedAsync(DeleteUnfinishedSnapshots request)
    {
        try
        {
            await storage.Value.DeleteUnfinishedAsync(request.Newest, alsoFinished: request.IsOnDisk).ConfigureAwait(false);
            if (request.IsOnDisk && request.Newest > LogIndex.Zero
                && await storage.Value.ExistsAsync(request.Newest).ConfigureAwait(false))
            {
                return new SnapshotsDeleted(request.Newest);
            }
        }
        catch (Exception e)
        {
            // They only take up room; the next start tries again.
            LogLines.PruneFailed(_log, member.Id, member.Self, e.FullMessage());
        }

        return new SnapshotsDeleted();
    }

    private async Task DiscardAsync(SnapshotSink? sink)
    {
        try
        {
            await (sink?.DiscardAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            LogLines.PruneFailed(_log, member.Id, member.Self, e.FullMessage());
        }
    }

    private async Task PruneAsync(LogIndex below, LogIndex? except)
    {
        // A peer may be in the middle of an older one; if it restarted with each snapshot, a slow peer would never end.
        below = LogIndex.Min(below, _outgoing.Oldest ?? below);
        try
        {
            // This first, even if it deletes nothing: it waits for running backups.
            await storage.Value.DeleteBelowAsync(LogIndex.Min(below, except ?? below)).ConfigureAwait(false);
            if (except < below)
            {
                await storage.Value.DeleteBetweenAsync(except.Value, below).ConfigureAwait(false);
            }
        }
        catch (SnapshotUnusableException e)
        {
            // They only take up room; the next compaction tries again.
            LogLines.PruneFailed(_log, member.Id, member.Self, e.FullMessage());
        }
    }

    private void Begin(Effect.SendSnapshot send)
    {
        CancelTimers(send.Peer);
        if (_outgoing.Begin(send) is not { } transfer)
        {
            return;
        }

        LogLines.SendingSnapshot(_log, member.Id, member.Self, send.Peer, send.Snapshot);
        SnapshotExtension? extension = _extension;
        if (_extensionFailures.TryGetValue(send.Peer, out var failed)
            && failed.Last - failed.First >= member.Settings.ClientTimeout * ExtensionTimeouts)
        {
            extension?.LogOmission(_log, send.Peer);
            extension = null;
        }

        Read(send.Peer, transfer, async () =>
        {
            StoredSnapshotHeader header = await storage.Value.LoadHeaderAsync(send.Snapshot.Last.Index).ConfigureAwait(false);
            header = extension is null ? header : await extension.Extend(header, transfer.Ended).ConfigureAwait(false);
            return new HeaderRead(send.Peer, transfer, header);
        });
    }

    private void Read(NodeId peer, OutgoingSnapshot transfer, Func<Task<TransferRead>> read) =>
        _ = read().PipeTo(Self, failure: error => new NotRead(peer, transfer, error));

    private void OnAcknowledged(Effect.SnapshotAcknowledged acknowledged)
    {
        if (_outgoing.Find(acknowledged.Peer) is not { } transfer
            || transfer.Header is not { } header
            || transfer.Snapshot.Last.Index != acknowledged.Snapshot
            || header.Id != acknowledged.Id
            || acknowledged.Offset > header.TotalSize)
        {
            return;
        }

        transfer.Tries = 0;
        if (transfer.OnAnswer(acknowledged.Offset, acknowledged.Accepted, clock.Now))
        {
            AwaitAnswer(acknowledged.Peer);
            SendNext(acknowledged.Peer, transfer);
        }
    }

    private void AwaitAnswer(NodeId peer) =>
        Timers.StartSingleTimer((peer, "answer"), new BlockUnanswered(peer), member.Settings.SnapshotRetryInterval);

    /// <summary>Reads the next block, when the window and the bytes per second allow it.</summary>
    private void SendNext(NodeId peer, OutgoingSnapshot transfer)
    {
        if (!transfer.MaySend)
        {
            return;
        }

        transfer.Reading = true;
        TimeSpan now = clock.Now;
        TimeSpan start = _outgoing.Reserve(now, transfer.Header!.Blocks[transfer.BlockAtOffset()]);
        if (start > now)
        {
            Timers.StartSingleTimer((peer, "send"), new SendNow(peer), start - now);
        }
        else
        {
            ReadBlock(peer);
        }
    }

    private void ReadBlock(NodeId peer)
    {
        if (_outgoing.Find(peer) is { Source: { } source } transfer)
        {
            int number = transfer.BlockAtOffset();
            Read(peer, transfer, async () => new BlockRead(peer, transfer, number, await source.ReadAsync(number).ConfigureAwait(false)));
        }
    }

    private void OnBlock(BlockRead read)
    {
        read.Transfer.Reading = false;
        if (read.Transfer.MaySend && read.Number == read.Transfer.BlockAtOffset())
        {
            Send(read);
        }

        SendNext(read.Peer, read.Transfer);
    }

    private void Send(BlockRead read)
    {
        // A peer that got a part from another leader, in other blocks, goes on in the middle of one.
        (StoredSnapshotHeader header, StoredSnapshotBlock block) = (read.Transfer.Header!, read.Block);
        long begins = read.Transfer.StartOf(read.Number);
        int skip = (int)Math.Clamp(read.Transfer.Offset - begins, 0, block.Data.Length - 1);
        ReadOnlyMemory<byte> data = block.Data[skip..];
        uint checksum = skip == 0 ? block.Checksum : Crc32C.Compute(data.Span);
        read.Transfer.OnSent(data.Length, clock.Now);
        Context.Parent.Tell(new RaftInput.SnapshotBlockRead(read.Peer, header.Info, header.Id, begins + skip, header.TotalSize, data, checksum));
        AwaitAnswer(read.Peer);
        if (read.Transfer.IsProgressDue(clock.Now))
        {
            StoreLogLines.Sending(_log, member.Id, member.Self, read.Peer, begins >> 20, header.TotalSize >> 20);
        }

        if (read.Number == header.Blocks.Count - 1)
        {
            _extensionFailures.Remove(read.Peer);
        }
    }

    private void OnUnanswered(NodeId peer)
    {
        if (_outgoing.Find(peer) is not { } transfer || transfer.Reading)
        {
            return;
        }

        if (++transfer.Tries > MaxTries)
        {
            Fail(peer, "it does not answer");
            return;
        }

        transfer.GoBack();
        SendNext(peer, transfer);
    }

    private void Fail(NodeId peer, string reason)
    {
        LogLines.SnapshotNotSent(_log, member.Id, member.Self, peer, reason);
        End(peer);
        Context.Parent.Tell(new RaftInput.SnapshotSendFailed(peer));
    }

    private void OnUnreadable(NodeId peer, OutgoingSnapshot transfer, Exception error)
    {
        if (error is SnapshotExtensionException)
        {
            _extensionFailures[peer] = (_extensionFailures.TryGetValue(peer, out var failed) ? failed.First : clock.Now, clock.Now);
            Fail(peer, error.FullMessage());
            return;
        }

        End(peer);
        bool isDamaged = !StorageTrouble.MayBeTransient(error);
        Context.Parent.Tell(new SnapshotUnreadable(peer, transfer.Snapshot.Last.Index, error.FullMessage(), isDamaged));
    }

    private void End(NodeId peer)
    {
        CancelTimers(peer);
        _outgoing.End(peer);
        while (_outgoing.Next() is { } next)
        {
            Begin(next);
        }
    }

    private void CancelTimers(NodeId peer)
    {
        Timers.Cancel((peer, "send"));
        Timers.Cancel((peer, "answer"));
    }

    private void Store(Effect.StoreSnapshotBlock store)
    {
        InstallSnapshot block = store.Block;
        if (_incoming is not { } incoming || incoming.Last != block.Snapshot.Last || incoming.Id != block.Id)
        {
            if (IsStoreBusy || clock.Now < _ignoresBlocksUntil)
            {
                // The store is still busy with another snapshot, or has just been full; the leader sends again.
                return;
            }

            incoming = new IncomingSnapshot(block.Snapshot.Last, block.Id);
            _incoming = incoming;
        }

        if (incoming.Busy)
        {
            incoming.Keep(store);
            return;
        }

        if (incoming.Complete)
        {
            Context.Parent.Tell(new RaftInput.SnapshotReceived(store.From, block));
            return;
        }

        if (block.Offset != incoming.Received || block.Data.IsEmpty)
        {
            Context.Parent.Tell(new RaftInput.SnapshotBlockStored(store.From, block, Accepted: false, incoming.Received));
            return;
        }

        incoming.BeginStoring(block);
        async Task<BlockStored> SaveAsync()
        {
            try
            {
                SnapshotSink sink = incoming.Sink ??= new SnapshotSink(storage.Value, block.Snapshot.Last.Index);
                sink.ExpectedBytes = block.TotalSize;
                await sink.AppendAsync(block.Data).ConfigureAwait(false);
                if (block.IsLast)
                {
                    if (sink.HeaderFor(block.Snapshot).Id != block.Id)
                    {
                        return new BlockStored(store, incoming, "the complete snapshot has a wrong checksum");
                    }

                    await sink.CompleteAsync(block.Snapshot).ConfigureAwait(false);
                }

                return new BlockStored(store, incoming, null);
            }
            catch (Exception e)
            {
                await DiscardAsync(incoming.Sink).ConfigureAwait(false);
                return new BlockStored(store, incoming, StorageTrouble.Say(e)) { IsShortage = StorageTrouble.IsShortage(e) };
            }
        }

        _ = SaveAsync().PipeTo(Self);
    }

    private void OnStored(BlockStored stored)
    {
        if (!ReferenceEquals(_incoming, stored.Into))
        {
            return;
        }

        IncomingSnapshot incoming = stored.Into;
        InstallSnapshot block = stored.Store.Block;
        incoming.Busy = false;
        if (stored.Error is { } error)
        {
            // From the beginning: what is on disk is not known.
            LogLines.SnapshotNotReceived(_log, member.Id, member.Self, stored.Store.From, error);
            _incoming = null;

            // After a refusal the leader starts again at once, and after silence only when snapshot-retry-interval is over.
            if (stored.IsShortage)
            {
                // The blocks that are still in flight must not be refused either.
                _ignoresBlocksUntil = clock.Now + (member.Settings.SnapshotRetryInterval / 2);
            }
            else
            {
                Context.Parent.Tell(new RaftInput.SnapshotBlockStored(stored.Store.From, block, Accepted: false, 0));
            }

            return;
        }

        incoming.Received += block.Data.Length;
        incoming.Complete = block.IsLast;
        Context.Parent.Tell(incoming.Complete
            ? new RaftInput.SnapshotReceived(stored.Store.From, block)
            : new RaftInput.SnapshotBlockStored(stored.Store.From, block, Accepted: true, incoming.Received));
        if (incoming.TakeKept() is { } next)
        {
            Store(next);
        }
    }

    private void OnBlockMessage(NodeId from, ReplicaMessage message)
    {
        if (message is StateBlockWanted wanted)
        {
            _ = SnapshotFetch.ServeAsync(storage, wanted).PipeTo(Context.Parent, Self, answer => new SendBlockMessage(from, answer));
        }
        else if (message is StateBlock block && !IsStoreBusy)
        {
            // A block that is dropped is asked for again.
            _fetch?.OnBlock(from, block);
        }
    }

    private abstract record TransferRead(NodeId Peer, OutgoingSnapshot Transfer);

    private sealed record HeaderRead(NodeId Peer, OutgoingSnapshot Transfer, StoredSnapshotHeader Header) : TransferRead(Peer, Transfer);

    private sealed record BlockRead(NodeId Peer, OutgoingSnapshot Transfer, int Number, StoredSnapshotBlock Block)
        : TransferRead(Peer, Transfer);

    private sealed record NotRead(NodeId Peer, OutgoingSnapshot Transfer, Exception Error) : TransferRead(Peer, Transfer);

    private sealed record SendNow(NodeId Peer);

    private sealed record BlockUnanswered(NodeId Peer);

    private sealed record RepeatRequest;

    private sealed record BlockStored(Effect.StoreSnapshotBlock Store, IncomingSnapshot Into, string? Error)
    {
        public bool IsShortage { get; init; }
    }
}
