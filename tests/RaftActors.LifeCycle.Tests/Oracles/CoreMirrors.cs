using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.TestKit.Invariants;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>Checks the invariants of the protocol for every stream of a life, after each step of each member's core.</summary>
internal sealed class CoreMirrors
{
    private readonly Dictionary<StreamId, StreamMirror> _streams = [];

    /// <summary>To be called before the first stream of the process starts.</summary>
    public void Watch(ActorSystem system, Machine machine)
    {
        JournalFiles files = new(system, machine);
        Dictionary<StreamLink, MemberWatcher> watchers = [];
        RaftStreams.Get(system).Environment.WatcherOf = link => machine.IsKilled ? null
            : watchers.GetValueOrDefault(link) ?? (watchers[link] = NewWatcher(link));

        MemberWatcher NewWatcher(StreamLink link) => new(MirrorOf(link), link.Self, PersistenceIds.Of(link.Id, link.Self), machine, files)
        {
            FoundsTenant = !link.Definition.Join && IAppClient.IsTenant(link.Definition.Name!),
        };
    }

    /// <summary>After a restore or a forced recovery, only the streams that still run somewhere continue their history.</summary>
    public void OnNewHistory() => _streams.Where(stream => !stream.Value.IsRunning).ToList().ForEach(ended => _streams.Remove(ended.Key));

    /// <summary><see cref="CommitsAreDurableAtAQuorum"/> has checked the disks for every entry of which this is true.</summary>
    public bool IsOnQuorum(StreamId stream, LogIndex index) => _streams.GetValueOrDefault(stream)?.Committed >= index;

    /// <summary>A node may delete its replica of a tenant that goes on only when it no longer counts for the quorum.</summary>
    public void OnReplicaDeleted(StreamId tenant, NodeId node)
    {
        StreamMembership? membership = _streams.GetValueOrDefault(tenant)?.Membership;
        ViolationException.ThrowUnless(membership?.IsVoter(node) != true, "a voter is deleted", () => $"{node} of {tenant}: {membership}");
    }

    public bool IsCommitted(StreamId stream, EntryId entry) => _streams[stream].IsCommitted(entry);

    /// <summary>Whether a leader has replaced entries of this member since the last call.</summary>
    public bool HasReplacedEntries(StreamId stream, NodeId member) => _streams.GetValueOrDefault(stream)?.Truncated.Remove(member) == true;

    private StreamMirror MirrorOf(StreamLink link) =>
        _streams.GetValueOrDefault(link.Id) ?? (_streams[link.Id] = new StreamMirror(link.Definition.Name!));
}
