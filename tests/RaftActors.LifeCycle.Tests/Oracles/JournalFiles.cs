using Akka.Actor;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Persistence;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>Looks at what a loss of power would leave on the disk of one process, without asking the product.</summary>
internal sealed class JournalFiles(ActorSystem system, Machine machine)
{
    private readonly JournalSerializer _serializer = new((ExtendedActorSystem)system);
    private readonly Drive? _drive = machine.Disk.Drive;

    public bool Has(string persistenceId, RaftEvent fact)
    {
        ReadOnlyMemory<byte> bytes = _serializer.ToMemory(JournaledEvent.For(fact));
        if (_drive is not null)
        {
            return _drive.HasSynced(Path.Combine(_drive.Folder, "log"), bytes.Span);
        }

        IList<MemoryDisk.Item> items = machine.Disk.Events.GetValueOrDefault(persistenceId)?.Values ?? [];
        return Enumerable.Range(1, items.Count).Any(back => items[^back].Bytes.AsSpan().SequenceEqual(bytes.Span));
    }

    /// <summary>A file of that snapshot which is not synced, or null.</summary>
    public string? UnsyncedPartOf(string persistenceId, LogIndex snapshot)
    {
        long range = SnapshotNumbers.RangeOf(snapshot);
        string folder = $"{Path.DirectorySeparatorChar}{new SnapshotNumbers(persistenceId).IdOf(range)}-";
        return _drive?.Unsynced(path => path.EndsWith(".snap", StringComparison.Ordinal) && path.Contains(folder, StringComparison.Ordinal)
            && long.TryParse(Path.GetFileName(path).Split('-')[0], out long number)
            && SnapshotNumbers.PartAt(range, number).Index == snapshot).FirstOrDefault();
    }
}
