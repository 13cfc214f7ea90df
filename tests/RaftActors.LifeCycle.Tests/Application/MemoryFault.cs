namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Damages the state of one node's state machine, once, when it applies the command with this number.</summary>
internal sealed class MemoryFault
{
    private long _number;

    public void Arm(long number) => Volatile.Write(ref _number, number);

    public bool Strikes(long number) => Interlocked.CompareExchange(ref _number, 0, number) == number;
}
