namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>The leader service of the manual.</summary>
public sealed class Exporter(Warehouse warehouse) : ILeaderService
{
    public async Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
    {
        RaftStream<Add> counter = leader.Typed<Add>();
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(100));
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            Total total = await counter.QueryAsync(new GetTotal(), cancellationToken: cancellationToken);
            warehouse.Store(total.Value, fencingToken: leader.Term.Value);
        }
    }
}

public sealed record GetTotal : IQuery<Total>;

/// <summary>An outside resource that checks fencing tokens.</summary>
public sealed class Warehouse
{
    private readonly Lock _gate = new();
    private (long Total, long Token) _stored;

    public (long Total, long Token) Stored
    {
        get
        {
            lock (_gate)
            {
                return _stored;
            }
        }
    }

    public void Store(long total, long fencingToken)
    {
        lock (_gate)
        {
            _stored = fencingToken >= _stored.Token ? (total, fencingToken) : _stored;
        }
    }
}
