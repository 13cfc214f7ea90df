namespace RaftActors.Hosting.Tests.Health;

/// <summary>A counter that fails as the node's <see cref="Faults"/> say.</summary>
public sealed class FaultyCounter(Faults faults) : IStateMachine<Add, long>, ISnapshotOf<Total>
{
    private long _total;

    public long Apply(Add command) => faults.Apply is { } fault ? throw fault : _total += command.Amount + faults.Drift;

    public object? Query(object query) => new Total(_total);

    public Total Save() => faults.SavesNull ? null! : new(_total);

    public void Load(Total state) => _total = state.Value;
}
