using Akka.Dispatch;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Makes rare interleavings common. It holds back a few kinds of messages and continuations for long, and tells faults when a node has
/// just changed its state. A kind is the type of a message or of an async method, so new code is covered without a list.
/// </summary>
internal sealed class NarrowWindows(Cluster cluster)
{
    private const int OneKindIn = 10;

    private const string StartOfReader = "DurableReader`1.<FindPositionAsync>";

    // A fault strikes at the first message of a kind with this chance, at the second with half of it, and so on.
    private const double ChanceOfFirst = 0.4;

    private readonly Dictionary<Type, Kind> _kinds = [];
    private readonly Queue<TaskCompletionSource<Machine?>> _faults = [];

    // Chooses the kinds that are held back. Null while none is.
    private int? _choice;

    private TimeSpan _readersHeldUntil;

    // A process that pauses for long may run an actor beside its successor, against which only the fencing token protects.
    private double LongestHold => cluster.Plan.IsSharded ? 0.3 : 4;

    public void Watch(Machine machine) => machine.OnMessage = message =>
    {
        Kind kind = KindOf(message is RaftInput.Received received ? received.Message.GetType() : message.GetType());
        if (!kind.IsOfProduct || machine.IsKilled)
        {
            return default;
        }

        kind.Count++;
        if (_faults.Count > 0 && cluster.Random.NextDouble() * kind.Count < ChanceOfFirst && _faults.Dequeue().TrySetResult(machine))
        {
            cluster.Trace.Note($"  a fault is aimed at {kind.Name}");
        }

        return HoldOf(kind);
    };

    /// <summary>Returns the machine at which something unusual is about to happen, or null if nothing has within that time.</summary>
    public Task<Machine?> NextChangeAsync(double seconds)
    {
        TaskCompletionSource<Machine?> change = new();
        _faults.Enqueue(change);
        EventLoop.Current.After(TimeSpan.FromSeconds(seconds), () => change.TrySetResult(null));
        return change.Task;
    }

    /// <summary>Holds back a new choice of kinds for some seconds and while the faults last. Ends when nothing is held.</summary>
    public async Task HoldBackAsync(Task faults)
    {
        (_choice, cluster.Incidents.HasLostContact) = (cluster.Random.Next(), true);
        EventLoop.Current.HoldContinuation = HoldOf;
        await Task.WhenAny(Task.WhenAll(faults, EventLoop.DelayAsync(6)));
        _choice = null;
        await EventLoop.DelayAsync(Math.Max(0, (_kinds.Values.Max(kind => kind.HeldUntil) - EventLoop.Current.Now).TotalSeconds));
    }

    /// <summary>A durable reader that starts within this time stores its first position only afterwards.</summary>
    public void HoldBackReaders(double seconds)
    {
        _readersHeldUntil = EventLoop.Current.Now + TimeSpan.FromSeconds(seconds);
        EventLoop.Current.HoldContinuation = HoldOf;
    }

    private TimeSpan HoldOf(Type method)
    {
        TimeSpan readersWait = _readersHeldUntil - EventLoop.Current.Now;
        if (readersWait > TimeSpan.Zero && KindOf(method).Name == StartOfReader)
        {
            return readersWait;
        }

        return _choice is not null && KindOf(method) is { IsOfProduct: true } kind ? HoldOf(kind) : default;
    }

    private Kind KindOf(Type type) => _kinds.TryGetValue(type, out Kind? known) ? known : _kinds[type] = new Kind(type);

    private TimeSpan HoldOf(Kind kind)
    {
        TimeSpan now = EventLoop.Current.Now;
        if (_choice is not { } choice || now < kind.RestsUntil || kind.DrawFor(choice) is var drawn && drawn % OneKindIn != 0
            || cluster.Random.Next(2) == 0)
        {
            return default;
        }

        // Each kind has its own scale. A frequent one rests between its holds, so that the service makes progress.
        double longest = LongestHold / Math.Pow(5, drawn / OneKindIn % 4);
        TimeSpan hold = TimeSpan.FromSeconds(longest * cluster.Random.NextDouble());
        (kind.HeldUntil, kind.RestsUntil) = (now + hold, now + (3 * hold));
        cluster.Past.OnFault(hold.TotalSeconds);
        if (hold.TotalSeconds > 0.2)
        {
            cluster.Trace.Note($"  {kind.Name} is held back for {hold.TotalSeconds:0.000} s");
        }

        return hold;
    }

    private sealed class Kind(Type type)
    {
        private (int Choice, int Drawn) _latest = (-1, 0);

        /// <summary>Without the compiler's number of an async method, which changes when a member is added above that method.</summary>
        public string Name { get; } = $"{type.DeclaringType?.Name}.{type.Name.Split("d__")[0]}".TrimStart('.');

        /// <summary>The work of a dispatcher that is no message is a turn of a state machine.</summary>
        public bool IsOfProduct { get; } = type.IsAssignableTo(typeof(IRunnable))
            || type.Namespace?.Split('.') is ["RaftActors"] or ["RaftActors", not ("LifeCycle" or "Tests" or "Determinism"), ..]
                or ["Akka", "Persistence"];

        public int Count { get; set; }

        public TimeSpan HeldUntil { get; set; }

        public TimeSpan RestsUntil { get; set; }

        /// <summary>The same in every process, and whichever kinds have come before.</summary>
        public int DrawFor(int choice)
        {
            if (_latest.Choice != choice)
            {
                _latest = (choice, RandomPlans.RandomOf(Name.Aggregate(choice, (hash, letter) => (hash * 31) + letter)).Next());
            }

            return _latest.Drawn;
        }
    }
}
