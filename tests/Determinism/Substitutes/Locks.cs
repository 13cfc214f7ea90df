using System.Runtime.CompilerServices;
using RaftActors.Determinism.Scheduling;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Locks stay real. One is contended only if its holder has blocked, and then the next thread waits in virtual time.</summary>
[Replaces(typeof(Monitor), typeof(Lock), typeof(Lazy<>))]
public static class Locks
{
    private static readonly ConditionalWeakTable<object, List<StrongBox<bool>>> Sleepers = [];

    public static void Enter(object gate)
    {
        while (!Monitor.TryEnter(gate))
        {
            AwaitRelease(gate, Monitor.TryEnter, Monitor.Exit);
        }
    }

    public static void Enter(object gate, ref bool isTaken)
    {
        Enter(gate);
        isTaken = true;
    }

    public static bool TryEnter(object gate, TimeSpan timeout) =>
        Monitor.TryEnter(gate) || (AwaitRelease(gate, Monitor.TryEnter, Monitor.Exit, timeout) && TryEnter(gate, timeout));

    public static void Enter(Lock gate)
    {
        while (!gate.TryEnter())
        {
            AwaitRelease(gate, static g => g.TryEnter(), static g => g.Exit());
        }
    }

    public static bool TryEnter(Lock gate, TimeSpan timeout) =>
        gate.TryEnter() || (AwaitRelease(gate, static g => g.TryEnter(), static g => g.Exit(), timeout) && TryEnter(gate, timeout));

    public static Lock.Scope EnterScope(Lock gate)
    {
        Enter(gate);
        Lock.Scope scope = gate.EnterScope();
        gate.Exit();
        return scope;
    }

    public static bool Wait(object gate) => Wait(gate, Timeout.Infinite);

    public static bool Wait(object gate, int milliseconds)
    {
        (List<StrongBox<bool>> sleepers, StrongBox<bool> isPulsed, int depth) = (Sleepers.GetOrCreateValue(gate), new(), 0);
        do
        {
            Monitor.Exit(gate);
            depth++;
        }
        while (Monitor.IsEntered(gate));

        sleepers.Add(isPulsed);
        Waits.Until(() => isPulsed.Value, TimeSpan.FromMilliseconds(milliseconds == 0 ? 1 : milliseconds));
        sleepers.Remove(isPulsed);
        while (depth-- > 0)
        {
            Enter(gate);
        }

        return isPulsed.Value;
    }

    public static void Pulse(object gate) => Sleepers.GetOrCreateValue(gate).Find(isPulsed => !isPulsed.Value)?.Value = true;

    public static void PulseAll(object gate) => Sleepers.GetOrCreateValue(gate).ForEach(isPulsed => isPulsed.Value = true);

    // The factory may block, while the core library holds a lock for it.
    public static T Value<T>(Lazy<T> lazy)
    {
        if (lazy.IsValueCreated)
        {
            return lazy.Value;
        }

        Enter(lazy);
        try
        {
            return lazy.Value;
        }
        finally
        {
            Monitor.Exit(lazy);
        }
    }

    private static bool AwaitRelease<T>(T gate, Func<T, bool> tryEnter, Action<T> exit, TimeSpan? timeout = null)
    {
        return ThreadTurns.IsScheduled ? Waits.Until(IsFree, timeout) : SpinWait.SpinUntil(IsFree, timeout ?? Timeout.InfiniteTimeSpan);

        bool IsFree()
        {
            bool isFree = tryEnter(gate);
            if (isFree)
            {
                exit(gate);
            }

            return isFree;
        }
    }
}
