using System.Threading.Tasks.Sources;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Runs on the loop what would run on the thread pool. Tasks of other schedulers stay with those.</summary>
[Replaces(typeof(Task), typeof(Task<>), typeof(TaskFactory), typeof(TaskFactory<>), typeof(ThreadPool), typeof(SynchronizationContext),
    typeof(ManualResetValueTaskSourceCore<>))]
public static class PoolWork
{
    public static Task Run(Action work) => Run(work, CancellationToken.None);

    public static Task Run(Action work, CancellationToken token) =>
        StartNew(Task.Factory, work, token, TaskCreationOptions.DenyChildAttach, TaskScheduler.Default);

    public static Task<T> Run<T>(Func<T> work) => Run(work, CancellationToken.None);

    public static Task<T> Run<T>(Func<T> work, CancellationToken token) =>
        StartNew(Task.Factory, work, token, TaskCreationOptions.DenyChildAttach, TaskScheduler.Default);

    public static Task Run(Func<Task> work) => Run(work, CancellationToken.None);

    public static Task Run(Func<Task> work, CancellationToken token) =>
        StartNew(Task.Factory, work, token, TaskCreationOptions.DenyChildAttach, TaskScheduler.Default).Unwrap();

    public static Task<T> Run<T>(Func<Task<T>> work) => Run(work, CancellationToken.None);

    public static Task<T> Run<T>(Func<Task<T>> work, CancellationToken token) =>
        StartNew(Task.Factory, work, token, TaskCreationOptions.DenyChildAttach, TaskScheduler.Default).Unwrap();

    public static Task StartNew(TaskFactory factory, Action work) => StartNew(factory, work, default, default, TaskScheduler.Current);

    public static Task StartNew(TaskFactory factory, Action work, CancellationToken token, TaskCreationOptions options, TaskScheduler on) =>
        factory.StartNew(work, token, Adjust(options, on), Replace(on));

    public static Task StartNew(
        TaskFactory factory, Action<object?> work, object? state, CancellationToken token, TaskCreationOptions options, TaskScheduler on) =>
        factory.StartNew(work, state, token, Adjust(options, on), Replace(on));

    public static Task<T> StartNew<T>(
        TaskFactory factory, Func<T> work, CancellationToken token, TaskCreationOptions options, TaskScheduler on) =>
        factory.StartNew(work, token, Adjust(options, on), Replace(on));

    public static Task<T> StartNew<T>(
        TaskFactory<T> factory, Func<T> work, CancellationToken token, TaskCreationOptions options, TaskScheduler on) =>
        factory.StartNew(work, token, Adjust(options, on), Replace(on));

    public static Task<T> StartNew<T>(
        TaskFactory factory, Func<object?, T> work, object? state, CancellationToken token, TaskCreationOptions options,
        TaskScheduler on) =>
        factory.StartNew(work, state, token, Adjust(options, on), Replace(on));

    public static void Start(Task task) => Start(task, TaskScheduler.Current);

    public static void Start(Task task, TaskScheduler on) => task.Start(Replace(on));

    public static Task ContinueWith(Task task, Action<Task> next) => ContinueWith(task, next, TaskScheduler.Current);

    public static Task ContinueWith(Task task, Action<Task> next, TaskScheduler on) => ContinueWith(task, next, default, default, on);

    public static Task ContinueWith(Task task, Action<Task> next, TaskContinuationOptions options) =>
        ContinueWith(task, next, default, options, TaskScheduler.Current);

    public static Task ContinueWith(
        Task task, Action<Task> next, CancellationToken token, TaskContinuationOptions options, TaskScheduler on) =>
        task.ContinueWith(next, token, Adjust(options, on), Replace(on));

    public static Task<TNext> ContinueWith<TNext>(Task task, Func<Task, TNext> next) => ContinueWith(task, next, TaskScheduler.Current);

    public static Task<TNext> ContinueWith<TNext>(Task task, Func<Task, TNext> next, TaskScheduler on) =>
        ContinueWith(task, next, default, default, on);

    public static Task<TNext> ContinueWith<TNext>(Task task, Func<Task, TNext> next, TaskContinuationOptions options) =>
        ContinueWith(task, next, default, options, TaskScheduler.Current);

    public static Task<TNext> ContinueWith<TNext>(
        Task task, Func<Task, TNext> next, CancellationToken token, TaskContinuationOptions options, TaskScheduler on) =>
        task.ContinueWith(next, token, Adjust(options, on), Replace(on));

    public static Task ContinueWith<T>(Task<T> task, Action<Task<T>> next) => ContinueWith(task, next, TaskScheduler.Current);

    public static Task ContinueWith<T>(Task<T> task, Action<Task<T>> next, TaskScheduler on) =>
        ContinueWith(task, next, default, default, on);

    public static Task ContinueWith<T>(Task<T> task, Action<Task<T>> next, TaskContinuationOptions options) =>
        ContinueWith(task, next, default, options, TaskScheduler.Current);

    public static Task ContinueWith<T>(
        Task<T> task, Action<Task<T>> next, CancellationToken token, TaskContinuationOptions options, TaskScheduler on) =>
        task.ContinueWith(next, token, Adjust(options, on), Replace(on));

    public static Task<TNext> ContinueWith<T, TNext>(Task<T> task, Func<Task<T>, TNext> next) =>
        ContinueWith(task, next, TaskScheduler.Current);

    public static Task<TNext> ContinueWith<T, TNext>(Task<T> task, Func<Task<T>, TNext> next, TaskScheduler on) =>
        ContinueWith(task, next, default, default, on);

    public static Task<TNext> ContinueWith<T, TNext>(Task<T> task, Func<Task<T>, TNext> next, TaskContinuationOptions options) =>
        ContinueWith(task, next, default, options, TaskScheduler.Current);

    public static Task<TNext> ContinueWith<T, TNext>(
        Task<T> task, Func<Task<T>, TNext> next, CancellationToken token, TaskContinuationOptions options, TaskScheduler on) =>
        task.ContinueWith(next, token, Adjust(options, on), Replace(on));

    public static bool QueueUserWorkItem(WaitCallback work, object? state) => Queue(() => work(state), ExecutionContext.Capture());

    public static bool QueueUserWorkItem<T>(Action<T> work, T state, bool preferLocal) =>
        Queue(() => work(state), ExecutionContext.Capture());

    public static bool UnsafeQueueUserWorkItem(WaitCallback work, object? state) => Queue(() => work(state), null);

    public static bool UnsafeQueueUserWorkItem<T>(Action<T> work, T state, bool preferLocal) => Queue(() => work(state), null);

    public static bool UnsafeQueueUserWorkItem(IThreadPoolWorkItem work, bool preferLocal) => Queue(work.Execute, null);

    public static void Post(SynchronizationContext context, SendOrPostCallback work, object? state) =>
        (context.GetType() == typeof(SynchronizationContext) ? EventLoop.Current.Context : context).Post(work, state);

    // The continuation of an await is a step of its own in any case.
    public static void RunContinuationsAsynchronously<T>(ref ManualResetValueTaskSourceCore<T> source, bool value) =>
        source.RunContinuationsAsynchronously = false;

    private static bool Queue(Action work, ExecutionContext? context)
    {
        EventLoop.Current.Post(context is null ? work : () => ExecutionContext.Run(context, _ => work(), null));
        return true;
    }

    private static TaskScheduler Replace(TaskScheduler on) => on == TaskScheduler.Default ? EventLoop.Current.Tasks : on;

    private static TaskCreationOptions Adjust(TaskCreationOptions options, TaskScheduler on) =>
        Awaits.WithoutPool(options) | (on == TaskScheduler.Default ? TaskCreationOptions.HideScheduler : TaskCreationOptions.None);

    // Both enums use the same bits.
    private static TaskContinuationOptions Adjust(TaskContinuationOptions options, TaskScheduler on) =>
        (TaskContinuationOptions)Adjust((TaskCreationOptions)options, on);
}
