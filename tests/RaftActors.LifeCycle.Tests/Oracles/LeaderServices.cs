using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>The leader service of a stream runs on its leader, and is cancelled everywhere else.</summary>
internal sealed class LeaderServices
{
    private readonly List<(StreamId Stream, Term Term, Machine Machine, CancellationToken Token)> _started = [];

    public void OnStarted(LeaderContext leader, Machine machine, CancellationToken token) =>
        _started.Add((leader.Stream.Id, leader.Term, machine, token));

    /// <summary>Null if the services that run are those of the present leaders.</summary>
    public async Task<string?> WhatIsWrongAsync(ServiceNode node, Func<StreamStatus, bool> hasService)
    {
        _started.RemoveAll(service => service.Machine.IsKilled || service.Token.IsCancellationRequested);
        IEnumerable<(StreamId, Term)> led =
            (await node.StatusAsync()).Where(status => hasService(status) && status.Role == Role.Leader).Select(s => (s.Stream, s.Term));
        IEnumerable<(StreamId, Term)> served = _started.Where(service => service.Machine == node.Machine).Select(s => (s.Stream, s.Term));
        return led.Order().SequenceEqual(served.Order())
            ? null
            : $"{node} leads [{string.Join(", ", led)}], and runs the services of [{string.Join(", ", served)}]";
    }
}
