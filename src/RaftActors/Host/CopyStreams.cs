using RaftActors.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Host;

/// <summary>Changes the definitions of the streams that start on a copy, wherever they come from: code, HOCON or a catalog.</summary>
internal static class CopyStreams
{
    public static readonly StreamId Locks = RaftSettings.IdOf("raft-locks");

    /// <summary>The same stream without peers, and without the parts that exist only for their side effects.</summary>
    public static StreamDefinition Confine(this CopyMarker copy, StreamDefinition stream) => stream with
    {
        IsInCopy = true,
        Members = [new Member(stream.NodeId, MemberKind.Voter, copy.Address)],
        Quorum = QuorumRule.Majority,
        FirstLeader = NodeId.None,
        Join = false,
        Import = null,
        Observer = null,
        StateMachine = () => WithoutForwarding(stream.StateMachine()),

        // Other processes must get no lock either: its fencing token is of a later epoch, and would fence production out.
        WhyClosedToClients = stream.Id == Locks ? $"{CopyMarker.Reason}, and grants no locks" : stream.WhyClosedToClients,
    };

    private static IStateMachine WithoutForwarding(IStateMachine machine)
    {
        if (machine is not ILogForwarder)
        {
            return machine;
        }

        SilentForwarder silent = new(machine.StateMachineVersion);
        machine.OnShutdown();
        return silent;
    }

    /// <summary>Takes the place of the application's forwarder. It drops all entries, and keeps the whole log for subscribers.</summary>
    private sealed class SilentForwarder(int version) : ILogForwarder
    {
        public int StateMachineVersion => version;

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
            throw new NotSupportedException($"The stream's {nameof(ILogForwarder)} does not run, because {CopyMarker.Reason}.");

        public LogIndex SnapshotUpTo(LogIndex applied) => LogIndex.Zero;

        public Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) =>
            source.CopyToAsync(Stream.Null, cancellationToken);

        public void OnBeginBehind(LogIndex index)
        {
        }
    }
}
