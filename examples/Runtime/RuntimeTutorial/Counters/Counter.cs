using RaftActors;

namespace Counters;

public sealed record Add(long Amount) : ICommand<long>;

public sealed record Total : IQuery<long>;

public sealed class Counter : IStateMachine<Add>, IApply<Add, long>, IAnswer<Total, long>, ISnapshotOf<long>
{
    private long _total;

    public long Apply(Add command) => _total += command.Amount;

    public long Answer(Total query) => _total;

    public long Save() => _total;

    public void Load(long state) => _total = state;
}
