namespace RaftActors.Determinism.Scheduling;

/// <summary>Makes the continuation of an <c>await</c> a step of the loop.</summary>
internal sealed class LoopContext(EventLoop loop) : SynchronizationContext
{
    public override void Post(SendOrPostCallback d, object? state) => loop.Post(new Continuation(d, state));

    private sealed class Continuation(SendOrPostCallback callback, object? state) : IThreadPoolWorkItem
    {
        public void Execute() => callback(state);

        public override string ToString() => TraceHash.Describe(state as Delegate ?? callback);
    }
}
