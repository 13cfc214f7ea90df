namespace RaftActors.Internal.Client.Requests;

/// <summary>What a client of this process awaits.</summary>
/// <param name="mayGoOnHere">Its code may run on the thread that completes it, where that is one for clients' code.</param>
internal sealed class ClientTask<TAnswer>(bool mayGoOnHere)
    : TaskCompletionSource<TAnswer>(mayGoOnHere ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously)
{
    /// <summary>Answers; the client goes on here, if it may, or on the thread pool.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="here">This is a thread for clients' code.</param>
    public void Complete(TAnswer answer, bool here)
    {
        if (mayGoOnHere && !here)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static c => c.Client.TrySetResult(c.Answer), (Client: this, Answer: answer), preferLocal: false);
        }
        else
        {
            TrySetResult(answer);
        }
    }
}
