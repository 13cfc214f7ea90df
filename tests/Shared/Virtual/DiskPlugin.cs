using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Serialization;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>
/// A journal and a snapshot store on a <see cref="MemoryDisk"/>. Every request takes two milliseconds and <see cref="Machine.DiskDelay"/>,
/// in order.
/// </summary>
internal sealed class DiskPlugin : UntypedActor
{
    private readonly Machine _machine = Machine.Of(Context.System);
    private readonly Serialization _serialization = Context.System.Serialization;
    private readonly Queue<(object Message, IActorRef Sender, TimeSpan Since)> _waiting = new();

    public DiskPlugin(Config config) => _ = config;

    protected override void OnReceive(object message)
    {
        IActorRef sender = Sender;
        EventLoop.Current.After(TimeSpan.FromMilliseconds(2), () =>
        {
            _waiting.Enqueue((message, sender, EventLoop.Current.Now));
            if (_waiting.Count == 1)
            {
                ServeDue();
            }
        });
    }

    private static MemoryDisk.Shelf ShelfOf(Dictionary<string, MemoryDisk.Shelf> shelves, string id) =>
        shelves.TryGetValue(id, out MemoryDisk.Shelf? shelf) ? shelf : shelves[id] = [];

    private static void Delete(MemoryDisk.Shelf shelf, long first, long last) =>
        shelf.Keys.Where(n => n >= first && n <= last).Reverse().ToList().ForEach(n => shelf.Remove(n));

    private void ServeDue()
    {
        while (_waiting.TryPeek(out (object Message, IActorRef Sender, TimeSpan Since) next))
        {
            if (!_machine.IsKilled && EventLoop.Current.Now - next.Since < _machine.DiskDelay)
            {
                EventLoop.Current.After(TimeSpan.FromMilliseconds(10), ServeDue);
                return;
            }

            if (_waiting.Dequeue().Message is WriteMessages or SaveSnapshot)
            {
                _machine.OnWrite?.Invoke();
            }

            bool fails = _machine.IsDiskBroken && next.Message is WriteMessages or SaveSnapshot or ReplayMessages or LoadSnapshot;
            Serve(next.Message, next.Sender, _machine.IsKilled || fails ? null : _machine.Disk);
        }
    }

    // A killed process gets errors, so that it winds down without waiting for real timeouts.
    private void Serve(object message, IActorRef sender, MemoryDisk? disk)
    {
        IOException error = new("Input/output error");
        switch (message)
        {
            case WriteMessages write:
                Write(write, disk, error);
                break;
            case ReplayMessages replay when disk is not null:
                Replay(replay, ShelfOf(disk.Events, replay.PersistenceId));
                break;
            case ReplayMessages replay:
                replay.PersistentActor.Tell(new ReplayMessagesFailure(error));
                break;
            case DeleteMessagesTo delete:
                Delete(ShelfOf(disk?.Events ?? [], delete.PersistenceId), 0, delete.ToSequenceNr);
                delete.PersistentActor.Tell(new DeleteMessagesSuccess(delete.ToSequenceNr));
                break;
            case SaveSnapshot save when disk is not null:
                ShelfOf(disk.Snapshots, save.Metadata.PersistenceId)[save.Metadata.SequenceNr] = Encode(save.Snapshot, string.Empty);
                sender.Tell(new SaveSnapshotSuccess(save.Metadata));
                break;
            case SaveSnapshot save:
                sender.Tell(new SaveSnapshotFailure(save.Metadata, error));
                break;
            case LoadSnapshot load:
                sender.Tell(disk is null ? new LoadSnapshotFailed(error) : Load(load, ShelfOf(disk.Snapshots, load.PersistenceId)));
                break;
            case DeleteSnapshot delete:
                ShelfOf(disk?.Snapshots ?? [], delete.Metadata.PersistenceId).Remove(delete.Metadata.SequenceNr);
                sender.Tell(new DeleteSnapshotSuccess(delete.Metadata));
                break;
            case DeleteSnapshots delete:
                Delete(ShelfOf(disk?.Snapshots ?? [], delete.PersistenceId), delete.Criteria.MinSequenceNr, delete.Criteria.MaxSequenceNr);
                sender.Tell(new DeleteSnapshotsSuccess(delete.Criteria));
                break;
            default:
                break;
        }
    }

    private void Write(WriteMessages request, MemoryDisk? disk, Exception error)
    {
        IActorRef writer = request.PersistentActor;
        writer.Tell(disk is null
            ? new WriteMessagesFailed(error, request.Messages.OfType<AtomicWrite>().Count())
            : WriteMessagesSuccessful.Instance);
        foreach (IPersistentEnvelope envelope in request.Messages)
        {
            if (envelope is not AtomicWrite write)
            {
                writer.Tell(new LoopMessageSuccess(envelope.Payload, request.ActorInstanceId), envelope.Sender);
                continue;
            }

            foreach (IPersistentRepresentation e in (IEnumerable<IPersistentRepresentation>)write.Payload)
            {
                MemoryDisk.Shelf shelf = ShelfOf(disk?.Events ?? [], e.PersistenceId);
                (shelf[e.SequenceNr], shelf.Highest) = (Encode(e.Payload, e.WriterGuid), e.SequenceNr);
                int instance = request.ActorInstanceId;
                writer.Tell(disk is null ? new WriteMessageFailure(e, error, instance) : new WriteMessageSuccess(e, instance), e.Sender);
            }
        }
    }

    private void Replay(ReplayMessages request, MemoryDisk.Shelf shelf)
    {
        foreach ((long number, MemoryDisk.Item item) in shelf.Where(e => e.Key >= request.FromSequenceNr && e.Key <= request.ToSequenceNr)
            .Take((int)Math.Min(request.Max, int.MaxValue)))
        {
            request.PersistentActor.Tell(
                new ReplayedMessage(new Persistent(Decode(item), number, request.PersistenceId, writerGuid: item.Writer)));
        }

        request.PersistentActor.Tell(new RecoverySuccess(shelf.Highest));
    }

    private LoadSnapshotResult Load(LoadSnapshot request, MemoryDisk.Shelf shelf)
    {
        long last = Math.Min(request.ToSequenceNr, request.Criteria.MaxSequenceNr);
        (long number, MemoryDisk.Item? item) = shelf.LastOrDefault(s => s.Key >= request.Criteria.MinSequenceNr && s.Key <= last);
        SnapshotMetadata metadata = new(request.PersistenceId, number, DateTime.UnixEpoch);
        return new LoadSnapshotResult(item is null ? null! : new SelectedSnapshot(metadata, Decode(item)), request.ToSequenceNr);
    }

    private MemoryDisk.Item Encode(object payload, string writer)
    {
        Serializer serializer = _serialization.FindSerializerFor(payload);
        return new(serializer.ToBinary(payload), serializer.Identifier, Serialization.ManifestFor(serializer, payload), writer);
    }

    private object Decode(MemoryDisk.Item item) => _serialization.Deserialize(item.Bytes, item.Serializer, item.Manifest);
}
