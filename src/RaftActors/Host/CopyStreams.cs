using RaftActors.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Host;

/// <summary>Changes the definitions of the streams of a copy or a rehearsal, wherever they come from: code, HOCON or a catalog.</summary>
internal static class CopyStreams
{
    public static readonly StreamId Locks = RaftSettings.IdOf("raft-locks");

    /// <summary>The same stream as it runs on a marked node: on a copy without peers, and unless jobs are allowed, without those.</summary>
    public static StreamDefinition Confine(this CopyMarker copy, StreamDefinition stream, bool runsNoJobs)
    {
        StreamDefinition marked = copy.IsRehearsal ? stream with { IsInRehearsal = true } : Alone(copy, stream);
        return runsNoJobs ? WithoutJobs(marked, copy.IsRehearsal ? CopyMarker.RehearsalReason(runsNoJobs) : CopyMarker.Reason) : marked;
    }

    private static StreamDefinition Alone(CopyMarker copy, StreamDefinition stream) => stream with
    {
        IsInCopy = true,
        Members = [new Member(stream.NodeId, MemberKind.Voter, copy.Address)],
        Quorum = QuorumRule.Majority,
        FirstLeader = NodeId.None,
        Join = false,
        Import = null,
    };

    /// <summary>Leaves out the parts that exist only for their side effects.</summary>
    private static StreamDefinition WithoutJobs(StreamDefinition stream, string reason) => stream with
    {
        RunsNoJobs = true,
        Observer = null,
        StateMachine = () => WithoutForwarding(stream.StateMachine(), reason),

        // Other processes must get no lock either: its fencing token is of a later epoch, and would fence production out.
        WhyClosedToClients = stream.Id == Locks ? $"{reason}, and grants no locks" : stream.WhyClosedToClients,
    };

    private static IStateMachine WithoutForwarding(IStateMachine machine, string reason)
    {
        if (machine is not ILogForwarder)
        {
            return machine;
        }

        SilentForwarder silent = new(machine.StateMachineVersion, reason);
        machine.OnShutdown();
        return silent;
    }

    /// <summary>Takes the place of the application's forwarder. It drops all entries, and keeps the whole log for subscribers.</summary>
    private sealed class SilentForwarder(int version, string reason) : ILogForwarder
    {
        public int StateMachineVersion => version;

        public bool SupportsSnapshots => true;

        public void Apply(CommittedEntries entries)
        {
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
            throw new NotSupportedException($"The stream's {nameof(ILogForwarder)} does not run, because {reason}.");

        public LogIndex SnapshotUpTo(LogIndex applied) => LogIndex.Zero;

        public Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) =>
            source.CopyToAsync(Stream.Null, cancellationToken);

        public void OnBeginBehind(LogIndex index)
        {
        }
    }
}
