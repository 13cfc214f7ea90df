using System.Collections.Concurrent;
using Dapper;
using RaftActors.Sqlite.Tests.Services;

namespace RaftActors.Sqlite.Tests.Queries;

/// <summary>Counts the sales until its probe is released, and returns the different counts that it has seen.</summary>
internal sealed record Recount(Guid Probe) : IQuery<IEnumerable<long>>;

/// <summary>Waits for its probe outside of SQL, and then counts the sales.</summary>
internal sealed record CountLater(Guid Probe) : IQuery<long>;

internal sealed record Endless(Guid Probe) : IQuery<long>;

internal sealed record EndlessWithField(Guid Probe) : IQuery<long>;

/// <summary>How a test watches and holds a query.</summary>
internal sealed class Probe
{
    private static readonly ConcurrentDictionary<Guid, Probe> All = new();

    private int _runs;

    public Probe() => All[Id] = this;

    public Guid Id { get; } = Guid.NewGuid();

    public int Runs => Volatile.Read(ref _runs);

    public TaskCompletionSource Released { get; } = new();

    public bool HasEnded { get; set; }

    public string? ThreadName { get; private set; }

    public static Probe Enter(Guid id)
    {
        All[id].ThreadName = Thread.CurrentThread.Name;
        Interlocked.Increment(ref All[id]._runs);
        return All[id];
    }
}

internal sealed class Reports()
    : Shop(new ShopBuild()),
        IAnswer<Recount, IEnumerable<long>>,
        IAnswer<CountLater, long>,
        IAnswer<Endless, long>,
        IAnswer<EndlessWithField, long>
{
    private int _version;

    protected override long MaxCommandSteps => 100_000;

    public override void OnVersionRaised(int previous, int current) => base.OnVersionRaised(previous, _version = current);

    public IEnumerable<long> Answer(Recount query) => Counts(Probe.Enter(query.Probe)).Distinct();

    public long Answer(CountLater query)
    {
        Probe.Enter(query.Probe).Released.Task.Wait();
        return Count();
    }

    public long Answer(Endless query)
    {
        Probe probe = Probe.Enter(query.Probe);
        try
        {
            return Connection.ExecuteScalar<long>("WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x FROM n) SELECT count(*) FROM n");
        }
        catch (OperationCanceledException)
        {
            return -1;
        }
        finally
        {
            probe.HasEnded = true;
        }
    }

    public long Answer(EndlessWithField query) => Answer(new Endless(query.Probe)) + _version;

    private long Count() => Connection.ExecuteScalar<long>("SELECT count(*) FROM sales");

    private IEnumerable<long> Counts(Probe probe)
    {
        do
        {
            yield return Count();
        }
        while (!probe.Released.Task.Wait(2));
        yield return Count();
    }
}
