namespace RaftActors.Threads;

/// <summary>
/// Runs a continuation on the thread that completes its task, even if the task asks for the thread pool, which the application may have
/// exhausted. Such a continuation must be short, and must not reach the application's code.
/// </summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal sealed class InlineScheduler : TaskScheduler
{
    private static readonly InlineScheduler Instance = new();

    /// <summary>Calls the action when the task has ended in whatever way, unless the token is cancelled first.</summary>
    public static Task After(Task task, Action<Task> action, CancellationToken token = default) =>
        task.ContinueWith(action, token, TaskContinuationOptions.HideScheduler, Instance);

    /// <summary>Ends like the task, or with the token. The code that awaits it continues inline.</summary>
    public static Task WaitAsync(Task task, CancellationToken token = default) =>
        task.IsCompleted ? task : After(task, static ended => ended.GetAwaiter().GetResult(), token);

    protected override void QueueTask(Task task) => TryExecuteTask(task);

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => TryExecuteTask(task);

    protected override IEnumerable<Task>? GetScheduledTasks() => null;
}
