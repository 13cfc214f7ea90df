using System.Collections.Immutable;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>A list of numbers as an immutable state, so that a command which throws is undone without a replay.</summary>
internal sealed class Tally : IStateMachine<Tally.ITallyCommand>, ISnapshotOf<ImmutableList<long>>,
    IApply<Tally.Add, int>, IApply<Tally.Fail, int>, IAnswer<Entries, long[]>
{
    public const string Name = "tally";

    private ImmutableList<long> _numbers = [];

    internal interface ITallyCommand : ICommand<int>;

    public int Apply(Add command) => (_numbers = _numbers.Add(command.Number)).Count;

    public int Apply(Fail command)
    {
        _numbers = _numbers.Add(command.Number);
        throw new InvalidOperationException("This command has a bug.");
    }

    public long[] Answer(Entries query) => [.. _numbers];

    public ImmutableList<long> Save() => _numbers;

    public void Load(ImmutableList<long> state) => _numbers = state;

    internal sealed record Add(long Number) : ITallyCommand;

    internal sealed record Fail(long Number) : ITallyCommand;
}
