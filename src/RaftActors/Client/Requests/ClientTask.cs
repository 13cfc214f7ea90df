namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The completion source of the task that a client in this process awaits. It can decide for each answer where the continuation runs.
/// </summary>
/// <param name="mayContinueInline">True if the continuation may run on the completing thread, where that thread allows it.</param>
internal sealed class ClientTask<TAnswer>(bool mayContinueInline)
    : TaskCompletionSource<TAnswer>(mayContinueInline ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously)
{
    /// <summary>
    /// Completes the task. The continuation runs on this thread if both the task and the thread allow it, and otherwise on the thread pool.
    /// </summary>
    /// <param name="answer">The answer.</param>
    /// <param name="here">True if clients' code may run on this thread.</param>
    public void Complete(TAnswer answer, bool here)
    {
        if (mayContinueInline && !here)
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                static c => c.Client.TrySetResult(c.Answer), (Client: this, Answer: answer), preferLocal: false);
        }
        else
        {
            TrySetResult(answer);
        }
    }
}
