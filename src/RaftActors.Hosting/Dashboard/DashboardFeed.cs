using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Hosting.Dashboard;

/// <summary>
/// What the page shows: the streams' status, their lag over the last minutes, the last events. Every message has all of it, so a browser that
/// was away or is slow misses nothing. Thread-safe.
/// </summary>
internal sealed class DashboardFeed
{
    private const int Points = 180;
    private const int MaxStreams = 200;
    private const int MaxEvents = 50;

    private readonly Lock _lock = new();
    private readonly Queue<DashboardEvent> _events = new();
    private Dictionary<(uint Stream, uint Member, uint Peer), Queue<long>> _lags = [];
    private IReadOnlyList<DashboardStream> _streams = [];
    private IReadOnlyList<string> _troubles = [];
    private int _others;
    private int _readers;
    private string? _json;
    private volatile bool _ended;
    private volatile TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool HasReaders => Volatile.Read(ref _readers) > 0;

    /// <summary>The state now and whenever there is a new one, as JSON, until the end.</summary>
    public async IAsyncEnumerable<string> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _readers);
        try
        {
            while (!_ended)
            {
                Task next = _next.Task;
                yield return Read();
                await next.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _readers);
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

    /// <summary>Shows how the streams are now.</summary>
    /// <param name="all">Every stream on every node. Those that need somebody come first, so that they are among the ones that are shown.</param>
    /// <param name="troubles">Which nodes say nothing, and why.</param>
    public void Show(IReadOnlyList<DashboardStream> all, IReadOnlyList<string> troubles)
    {
        DashboardStream[] shown =
        [
            .. all.OrderBy(s => s.Own.IsReady).ThenBy(s => s.Members.All(m => m.IsWorking != false))
                .ThenBy(s => s.Own.Name, StringComparer.Ordinal).ThenBy(s => s.Own.NodeId).Take(MaxStreams),
        ];
        lock (_lock)
        {
            Dictionary<(uint, uint, uint), Queue<long>> lags = [];
            foreach (DashboardStream stream in shown)
            {
                foreach (DashboardMember member in stream.Members.Where(m => m.Lag is not null))
                {
                    (uint, uint, uint) key = (stream.Own.StreamId, stream.Own.NodeId, member.Node);
                    Queue<long> line = _lags.GetValueOrDefault(key) ?? new Queue<long>(Points);
                    if (line.Count == Points)
                    {
                        line.Dequeue();
                    }

                    line.Enqueue(member.Lag!.Value);
                    lags[key] = line;
                }
            }

            _lags = lags;
            _streams = shown;
            _troubles = troubles;
            _others = all.Count - shown.Length;
            _json = null;
        }

        Interlocked.Exchange(ref _next, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).TrySetResult();
    }

    /// <summary>Lets the readers go.</summary>
    public void End()
    {
        _ended = true;
        _next.TrySetResult();
    }

    // Written when somebody reads it, once for all.
    private string Read()
    {
        lock (_lock)
        {
            return _json ??= JsonSerializer.Serialize(
                new
                {
                    Streams = _streams.Select(Describe),
                    Others = _others,
                    Troubles = _troubles,
                    Events = _events.Reverse(),
                },
                JsonSerializerOptions.Web);
        }
    }

    private object Describe(DashboardStream s) => new
    {
        Id = s.Own.StreamId,
        s.Own.Name,
        Node = s.Own.NodeId,
        Role = MemberReport.Spell<Role>(s.Own.Role),
        s.Own.Term,
        s.Own.Leader,
        s.Own.LeaderSince,
        s.Own.Commit,
        s.Own.Applied,
        Ready = s.Own.IsReady,
        Health = MemberReport.Spell<StreamHealth>(s.Own.Health),
        Reason = s.Own.HealthReason,
        s.Own.Members,
        s.ToleratedFailures,
        Peers = s.Members.Select(m => new
        {
            m.Node,
            Kind = s.Membership.KindOf(m.Node).ToString(),
            Working = m.IsWorking,
            m.Trouble,
            Lag = _lags.GetValueOrDefault((s.Own.StreamId, s.Own.NodeId, m.Node)) ?? [],
        }),
    };
}
