using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Jobs;

/// <summary>All <see cref="LeaderJob"/>s of one node. Thread-safe.</summary>
internal sealed class LeaderJobs : IExtension
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<(StreamId, NodeId), MemberJobs> _members = new();
    private volatile ImmutableList<LeaderJob> _all = [];

    public IReadOnlyList<LeaderJob> All => _all;

    public static LeaderJobs Of(ActorSystem system) => system.WithExtension<LeaderJobs, Provider>();

    /// <summary>
    /// Returns the job of that name, which is added if it is new. Until it is offered, a leader on this node keeps it from the other
    /// members for some seconds. So declare it before its stream starts.
    /// </summary>
    public LeaderJob Declare(string streamName, string name)
    {
        LeaderJob? job;
        lock (_gate)
        {
            job = _all.Find(known => known.StreamName == streamName && known.Name == name);
            if (job is null)
            {
                job = new LeaderJob(streamName, name, OnChanged);
                _all = _all.Add(job);
            }
        }

        OnChanged(null);
        return job;
    }

    public void Add(MemberJobs member) => _members[KeyOf(member.Link)] = member;

    public void Remove(MemberJobs member) => _members.TryRemove(KeyValuePair.Create(KeyOf(member.Link), member));

    private static (StreamId, NodeId) KeyOf(StreamLink link) => (link.Id, link.Self);

    private void OnChanged(StreamLink? link)
    {
        if (link is not null)
        {
            _members.GetValueOrDefault(KeyOf(link))?.Notify();
            return;
        }

        foreach (MemberJobs member in _members.Values)
        {
            member.Notify();
        }
    }

    private sealed class Provider : ExtensionIdProvider<LeaderJobs>
    {
        public override LeaderJobs CreateExtension(ExtendedActorSystem system) => new();
    }
}
