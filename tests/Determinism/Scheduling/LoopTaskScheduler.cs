namespace RaftActors.Determinism.Scheduling;

/// <summary>Takes the place of the default task scheduler. Each task is a step of the loop.</summary>
internal sealed class LoopTaskScheduler(EventLoop loop) : TaskScheduler
{
    protected override void QueueTask(Task task) => loop.Post(() => TryExecuteTask(task));

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;
}
