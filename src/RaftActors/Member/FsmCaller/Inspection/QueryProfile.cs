using System.Collections.Concurrent;
using System.Reflection;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>What this process knows about one type of query of one class of state machine, across its tenants. Thread-safe.</summary>
internal sealed class QueryProfile
{
    /// <summary>Below this, a thread and a connection with a cold cache cost too much.</summary>
    public static readonly TimeSpan Long = TimeSpan.FromMilliseconds(5);

    private const int MaxProbation = 16;

    private static readonly ConcurrentDictionary<Type, MachineFields> Machines = new();
    private static readonly ConcurrentDictionary<(Type Machine, Type Query), QueryProfile> Profiles = new();

    private static readonly QueryProfile OfSql = new(whyInTurn: null);
    private static readonly QueryProfile OfOtherRequests = new("it is a preview, or a request to the state machine itself");

    private readonly FieldInfo[] _fields = [];
    private readonly bool _isAlwaysLong;

    // The short runs that it takes to be trusted. An update that is lost to a race does no harm.
    private volatile int _probation = MaxProbation;
    private long _lastRun;
    private bool _isReported;

    private QueryProfile(Type machine, Type query)
    {
        Type = query;
        try
        {
            MachineFields fields = Machines.GetOrAdd(machine, static type => new(type));
            ReachableCode code = fields.CodeOf(query);
            FieldInfo[] used = fields.MutableIn(code);
            WhyInTurn = MachineFields.Shared(used, fields.OfCommands) is { } shared
                ? $"its handler uses the field {shared.Name}, whose content commands or callbacks may use too"
                : code.UsesThreads ? "its handler uses other threads" : null;

            // Statistics of the process are no reason for one query to wait for another.
            _fields = Array.FindAll(used, static field =>
                field is not { IsStatic: true, FieldType: { IsPrimitive: true } or { Namespace: "System.Collections.Concurrent" } });
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            WhyInTurn = $"its handler cannot be inspected: {e.FullMessage()}";
        }
    }

    private QueryProfile(string? whyInTurn) => (Type, WhyInTurn, _isAlwaysLong) = (typeof(OperatorQuery), whyInTurn, true);

    public Type Type { get; }

    /// <summary>Why it must not run beside commands; null if it may.</summary>
    public string? WhyInTurn { get; }

    /// <summary>It may share data with commands or with other queries.</summary>
    public bool UsesMutableData => WhyInTurn is not null || _fields.Length > 0;

    public bool IsExpectedShort => _probation == 0 && !_isAlwaysLong;

    public TimeSpan LastRun => new(Volatile.Read(ref _lastRun));

    public static QueryProfile Of(Type machine, Type query) => Profiles.GetOrAdd((machine, query), static k => new(k.Machine, k.Query));

    /// <summary>An operator's SQL uses no field, and how long the last one took says nothing of the next.</summary>
    public static QueryProfile For(Type machine, object? query) =>
        query is OperatorQuery own ? own is { IsSql: true, IsPreview: false } ? OfSql : OfOtherRequests
        : Of(machine, query?.GetType() ?? typeof(object));

    /// <summary>For simulations: what one run has learned about queries must not change the next.</summary>
    public static void ForgetAll()
    {
        Profiles.Clear();
        (OfSql._lastRun, OfOtherRequests._lastRun, OfOtherRequests._isReported) = (0, 0, false);
    }

    public bool SharesFieldsWith(QueryProfile other) => _fields.Length > 0 && MachineFields.Shared(_fields, other._fields) is not null;

    public void OnRun(TimeSpan took)
    {
        if (took > Long || _probation > 0)
        {
            Volatile.Write(ref _lastRun, took.Ticks);
            _probation = (int)Math.Clamp(_probation + (took > Long ? took / Long : -1), 0, MaxProbation);
        }
    }

    /// <summary>True once.</summary>
    public bool TryReport() => !Interlocked.Exchange(ref _isReported, true);
}
