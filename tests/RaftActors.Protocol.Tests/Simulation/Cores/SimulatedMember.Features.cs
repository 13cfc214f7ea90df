using RaftActors.Protocol.Tests.Simulation.Features;

namespace RaftActors.Protocol.Tests.Simulation;

// What the host of the replicated features needs of its member.
internal sealed partial class SimulatedMember
{
    private readonly Queue<(long After, Action Run)> _machineRequests = new();
    private long _queuedApplies;

    /// <summary>Null while the member is down, and in runs without the replicated features.</summary>
    internal SimulatedReplica? Replica { get; private set; }

    internal void Restart()
    {
        Crash();
        Start();
    }

    /// <summary>As the mailbox of the state machine's actor does: in order, and not before the entries that it has been given.</summary>
    internal void AfterQueuedEntries(Action run)
    {
        _machineRequests.Enqueue((_queuedApplies, run));
        Later(TimeSpan.Zero, RunMachineRequests);
    }

    internal void TakeSnapshot()
    {
        if (!_takingSnapshot)
        {
            BeginSnapshot();
        }
    }

    internal bool TryCopySnapshot(NodeId source, EntryId last)
    {
        SimulatedMember other = _cluster[source.Value];
        if (!other.IsUp || _cluster.Network.IsCut(source, Id) || !other._snapshots.TryGetValue(last, out byte[]? bytes))
        {
            return false;
        }

        _snapshots[last] = bytes;
        return true;
    }

    /// <summary>Entries that wait for a decision to skip have not been given to the state machine, and hold nothing up.</summary>
    private void RunMachineRequests() => RunMachineRequests(isBlocked: false);

    private void RunMachineRequests(bool isBlocked)
    {
        while (_machineRequests.TryPeek(out var next) && (isBlocked || next.After <= _queuedApplies - _toApply.Count))
        {
            _machineRequests.Dequeue().Run();
        }
    }

    /// <summary>False if the next entries have to wait.</summary>
    private bool TryApplyFeatures()
    {
        (LogIndex first, LogIndex last, IReadOnlyList<EntryBatch> batches, _) = _toApply.Peek();
        if (Replica is not { } replica)
        {
            return true;
        }

        Later(TimeSpan.Zero, RunMachineRequests);
        if (HasStopped || replica.TryApply(batches, first, last))
        {
            return true;
        }

        RunMachineRequests(isBlocked: true);
        Later(SimulationProfile.HeartbeatInterval, Apply);
        return false;
    }

    private byte[] WithFeatures(byte[] state)
    {
        if (Replica is null)
        {
            return state;
        }

        using MemoryStream bytes = new();
        Replica.Application.Save(new BinaryWriter(bytes));
        bytes.Write(state);
        return bytes.ToArray();
    }

    private ReadOnlySpan<byte> RestoreFeatures(byte[] snapshot, LogIndex index)
    {
        using MemoryStream bytes = new(snapshot);
        Replica?.Application.Load(new BinaryReader(bytes), index);
        return snapshot.AsSpan((int)bytes.Position);
    }
}
