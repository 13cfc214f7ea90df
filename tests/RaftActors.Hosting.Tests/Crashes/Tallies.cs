using System.Data.Common;
using RaftActors.Sqlite;

namespace RaftActors.Hosting.Tests.Crashes;

internal sealed record Score(long Points, bool ByTimer = false) : ICommand<bool>;

internal sealed record Standing(string Name = "") : IQuery<long>;

/// <summary>Gets the name of each call of a state machine, and may end the process there. A command's name is its points.</summary>
internal sealed record Hazard(Action<string> Pass, int Version = 1)
{
    public bool Apply(Score command, IApplyContext context, Action add)
    {
        if (command.ByTimer)
        {
            context.Schedule("score", new Score(command.Points), TimeSpan.FromMilliseconds(100));
            return false;
        }

        add();
        Pass($"{command.Points}");
        return true;
    }
}

internal sealed class Tally(Hazard hazard) : IStateMachine<Score>, ITimedApply<Score, bool>, IAnswer<Standing, long>, ISnapshotOf<long>
{
    private long _sum;

    public int StateMachineVersion => hazard.Version;

    public void OnVersionRaised(int previous, int current) => hazard.Pass($"version {current}");

    public bool Apply(Score command, IApplyContext context) => hazard.Apply(command, context, () => _sum = checked(_sum + command.Points));

    public long Answer(Standing query) => Pass(query.Name, _sum);

    public long Save() => Pass(nameof(Save), _sum);

    public void Load(long state) => _sum = Pass(nameof(Load), state);

    private long Pass(string call, long value)
    {
        hazard.Pass(call);
        return value;
    }
}

internal sealed class DiskTally(Hazard hazard) : SqliteStateMachine, IStateMachine<Score>, ITimedApply<Score, bool>, IAnswer<Standing, long>
{
    public override void OnVersionRaised(int previous, int current) => Run("CREATE TABLE scores (points INTEGER)");

    public bool Apply(Score command, IApplyContext context) =>
        hazard.Apply(command, context, () => Run($"INSERT INTO scores VALUES ({command.Points})"));

    public long Answer(Standing query) => Run("SELECT sum(points) FROM scores");

    private long Run(string sql)
    {
        using DbCommand statement = Connection.CreateCommand();
        statement.CommandText = sql;
        return statement.ExecuteScalar() as long? ?? 0;
    }
}

/// <summary>It enumerates all entries of a call before it applies the first.</summary>
internal sealed class ByteTally(Hazard hazard) : IStateMachine
{
    private ulong _sum;

    public void Apply(CommittedEntries entries)
    {
        foreach (byte points in entries.Select(entry => entry.Data.Span[0]).ToList())
        {
            _sum += points;
            hazard.Pass($"{points}");
        }
    }

    public ulong StateHash() => _sum;
}
