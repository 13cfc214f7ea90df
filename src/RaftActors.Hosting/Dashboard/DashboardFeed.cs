using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Hosting.Dashboard;

/// <summary>
/// What the page shows: the cluster, one page of its streams, the details of one, and the last events. Every message has all of it, so a
/// browser that was away or is slow misses nothing. Thread-safe.
/// </summary>
internal sealed class DashboardFeed
{
    private const int Points = 180;
    private const int MaxEvents = 50;

    // The lag over time is kept for so many streams, the worst first, and for those whose details are open.
    private const int MaxHistories = 200;

    private readonly Lock _lock = new();
    private readonly Queue<DashboardEvent> _events = new();
    private readonly List<TableQuery> _readers = [];
    private Dictionary<(string Stream, uint Node), Queue<long>> _lags = [];
    private ClusterView? _view;
    private TaskCompletionSource _opened = NewSignal();
    private volatile TaskCompletionSource _next = NewSignal();
    private volatile bool _ended;

    /// <summary>The state now and whenever there is a new one, as JSON, until the end.</summary>
    public async IAsyncEnumerable<string> ReadAsync(TableQuery query, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            _readers.Add(query);
            _opened.TrySetResult();
        }

        try
        {
            for (Task next = _next.Task; !_ended; next = _next.Task)
            {
                if (Read(query) is { } json)
                {
                    yield return json;
                }

                await next.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            lock (_lock)
            {
                _readers.Remove(query);
            }
        }
    }

    /// <summary>Completes when a page is open. While none is, what was shown is forgotten, so that the next gets nothing old.</summary>
    public Task WhenOpen()
    {
        lock (_lock)
        {
            if (_readers.Count == 0)
            {
                (_view, _lags, _opened) = (null, [], NewSignal());
            }

            return _opened.Task;
        }
    }

    public void Add(DashboardEvent happened)
    {
        lock (_lock)
        {
            _events.Enqueue(happened);
            if (_events.Count > MaxEvents)
            {
                _events.Dequeue();
            }
        }
    }

    /// <summary>Shows how the cluster is now.</summary>
    public void Show(ClusterView view)
    {
        lock (_lock)
        {
            HashSet<string> open = [.. _readers.Select(r => r.Stream)];
            Dictionary<(string, uint), Queue<long>> lags = [];
            foreach (DashboardStream stream in
                view.Streams.OrderByDescending(s => s.Condition).Where((s, rank) => rank < MaxHistories || open.Contains(s.Key)))
            {
                foreach (DashboardMember member in stream.Members.Where(m => m.Lag is not null))
                {
                    Queue<long> line = lags[(stream.Key, member.Node)] = _lags.GetValueOrDefault((stream.Key, member.Node)) ?? [];
                    if (line.Count == Points)
                    {
                        line.Dequeue();
                    }

                    line.Enqueue(member.Lag!.Value);
                }
            }

            (_view, _lags) = (view, lags);
        }

        Interlocked.Exchange(ref _next, NewSignal()).TrySetResult();
    }

    /// <summary>Lets the readers go.</summary>
    public void End()
    {
        _ended = true;
        _next.TrySetResult();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static long[] Latest(DashboardMember member) => member.Lag is { } lag ? [lag] : [];

    private static object Describe(DashboardStream s, Func<DashboardMember, object> member) => new
    {
        Id = s.Own.StreamId,
        s.Key,
        s.Name,
        Condition = s.Condition.ToString(),
        Problem = s.Problems is [var first, ..] ? new { first.Trouble, first.Node } : null,
        Node = s.Own.NodeId,
        Role = Enum.TryParse(s.Own.Role, ignoreCase: true, out Role role) ? role.ToString() : s.Own.Role,
        s.Own.Term,
        s.Leader,
        s.Own.LeaderSince,
        s.Own.Commit,
        s.Own.Applied,
        s.Lag,
        Ready = s.Own.IsReady,
        Health = s.Own.KnownHealth?.ToString() ?? s.Own.Health,
        Reason = s.Own.HealthReason,
        s.Own.Members,
        s.ToleratedFailures,
        Peers = s.Members.Select(member).ToArray(),
    };

    private static object Row(DashboardStream s) => Describe(s, m => new { m.Node, Working = m.IsWorking, m.Trouble, Lag = Latest(m) });

    private object Details(DashboardStream s) => Describe(s, m => new
    {
        m.Node,
        Kind = s.Membership.KindOf(m.Node).ToString(),
        Working = m.IsWorking,
        m.Trouble,
        Reason = m.Report?.HealthReason,
        m.Report?.Commit,
        m.Report?.Applied,
        Lag = m.Lag is null ? [] : _lags.GetValueOrDefault((s.Key, m.Node))?.ToArray() ?? Latest(m),
    });

    /// <summary>Null before the first look.</summary>
    private string? Read(TableQuery query)
    {
        ClusterView? view;
        DashboardEvent[] events;
        object? details;
        lock (_lock)
        {
            (view, events) = (_view, [.. _events.Reverse()]);
            details = view?.Streams.FirstOrDefault(s => s.Key == query.Stream) is { } open ? Details(open) : null;
        }

        if (view is null)
        {
            return null;
        }

        DashboardStream[] found = query.Select(view.Streams);
        int pages = Math.Max(1, (found.Length + TableQuery.PageSize - 1) / TableQuery.PageSize);
        int page = (int)Math.Clamp(query.Page, 1, pages);
        return JsonSerializer.Serialize(
            new
            {
                view.Diagnosis,
                view.BackupAgeSeconds,
                view.Nodes,
                view.Troubles,
                view.Problems,
                view.MoreProblems,
                Total = view.Streams.Count,
                Degraded = view.Streams.Count(s => s.Condition == Condition.Degraded),
                Unavailable = view.Streams.Count(s => s.Condition == Condition.Unavailable),
                Found = found.Length,
                Page = page,
                TableQuery.PageSize,
                Streams = found.Skip((page - 1) * TableQuery.PageSize).Take(TableQuery.PageSize).Select(Row),
                Details = details,
                Events = events,
            },
            JsonSerializerOptions.Web);
    }
}
