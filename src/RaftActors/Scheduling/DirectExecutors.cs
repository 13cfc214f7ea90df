using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// Finds the executor behind a dispatcher. <see cref="MessageDispatcher.Schedule(IRunnable)"/> wraps its work in a new object each time,
/// which costs an allocation and hides <see cref="IRecurringWork"/>.
/// </summary>
internal static class DirectExecutors
{
    private static readonly ConditionalWeakTable<IDispatcherPrerequisites, ConcurrentDictionary<string, Action<IRunnable>>> Known = new();

    public static ExecutorService Add(IDispatcherPrerequisites system, ExecutorService executor)
    {
        Add(system, executor.Id, executor.Execute);
        return executor;
    }

    public static void Add(IDispatcherPrerequisites system, string dispatcher, Action<IRunnable> execute) =>
        Known.GetOrCreateValue(system)[dispatcher] = execute;

    /// <summary>For an actor that runs on the dispatcher, and so keeps its executor alive.</summary>
    public static Action<IRunnable> Of(MessageDispatcher dispatcher) =>
        Known.GetOrCreateValue(dispatcher.Configurator.Prerequisites).GetValueOrDefault(dispatcher.Id ?? "") ?? dispatcher.Schedule;
}
