namespace RaftActors.Hosting.Tests.Contract;

public sealed record Write(List<long> Values, string? Padding = null) : ICommand<int>;

public sealed record Text(int Length) : IQuery<string>;

public sealed record ReadAll : IQuery<long[]>;

public sealed record Throw : IQuery<int>;

/// <summary>Makes one node's replicas differ from the others.</summary>
public sealed class Skew
{
    public long By { get; set; }
}

/// <summary>Keeps every value that was applied, so a test can check what callers were told.</summary>
public sealed class Logbook(Skew skew)
    : IStateMachine<Write>, IApply<Write, int>, IAnswer<ReadAll, long[]>, IAnswer<Throw, int>, IAnswer<Text, string>,
      ISnapshotOf<List<long>>
{
    private List<long> _values = [];

    public int Apply(Write command)
    {
        _values.AddRange(command.Values.Count > 0 ? command.Values.Select(v => v + skew.By) : throw new CommandRejectedException("Empty."));
        return command.Values.Count;
    }

    public long[] Answer(ReadAll query) => [.. _values];

    public string Answer(Text query) => new('x', query.Length);

    public int Answer(Throw query) => throw new InvalidOperationException("This query is broken.");

    public List<long> Save() => _values;

    public void Load(List<long> state) => _values = state;
}
