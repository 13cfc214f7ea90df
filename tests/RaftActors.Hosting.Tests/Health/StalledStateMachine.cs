namespace RaftActors.Hosting.Tests.Health;

/// <summary>A counter that says when it begins to load a snapshot, and then blocks its thread for good.</summary>
public sealed class StalledStateMachine : IStateMachine<Add, long>, ISnapshotOf<Total>
{
    public const string Loading = "the snapshot is loading";

    private long _total;

    public long Apply(Add command) => _total += command.Amount;

    public Total Save() => new(_total);

    public void Load(Total state)
    {
        Console.WriteLine(Loading);
        Thread.Sleep(Timeout.Infinite);
    }
}
