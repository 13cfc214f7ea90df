namespace RaftActors.Determinism.Scheduling;

/// <summary>Makes the continuation of an <c>await</c> a step of the loop.</summary>
internal sealed class LoopContext(EventLoop loop) : SynchronizationContext
{
    public override void Post(SendOrPostCallback d, object? state)
    {
        Continuation continuation = new(d, state);
        if (loop.HoldContinuation is { } hold && state is Delegate { Target: Task box }
            && box.GetType().GenericTypeArguments is [_, var method] && hold(method) is { Ticks: > 0 } delay)
        {
            loop.After(delay, () => loop.Post(continuation));
        }
        else
        {
            loop.Post(continuation);
        }
    }

    private sealed class Continuation(SendOrPostCallback callback, object? state) : IThreadPoolWorkItem
    {
        public void Execute() => callback(state);

        public override string ToString() => TraceHash.Describe(state as Delegate ?? callback);
    }
}
