namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Damages the state of one node's state machine, once: it loses a row in memory, or gets a wrong one on disk.</summary>
internal sealed class MemoryFault
{
    private long _number;

    public void Arm(long number) => Volatile.Write(ref _number, number);

    public bool Strikes(long number) => Interlocked.CompareExchange(ref _number, 0, number) == number;
}
