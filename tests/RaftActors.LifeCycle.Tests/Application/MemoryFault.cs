namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Damages the state of one node's state machine, once: it loses a row in memory, or gets a wrong one on disk.</summary>
internal sealed class MemoryFault
{
    private long _number;
    private (long Number, int Runs) _replayed;

    public void Arm(long number) => Volatile.Write(ref _number, number);

    public bool Strikes(long number) => Interlocked.CompareExchange(ref _number, 0, number) == number;

    /// <summary>This command is right the first time, and counts twice when the process applies it again.</summary>
    public void ArmReplay(long number) => _replayed = (number, 0);

    public bool StrikesReplay(long number) => number == _replayed.Number && ++_replayed.Runs > 1;

    /// <summary>Returns whether that has happened.</summary>
    public bool DisarmReplay()
    {
        (bool hasStruck, _replayed) = (_replayed.Runs > 1, default);
        return hasStruck;
    }
}
