using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>The mailbox of an actor that calls user code, and how fast that code is.</summary>
internal sealed class MeasuredWork(IRunnable work, Action<IRunnable> offload, TimeProvider time) : IGuest
{
    public Pace Pace { get; } = new(time);

    public void Offload() => offload(work);

    public void Execute() => Run();

    public void Run() => work.Run();
}
