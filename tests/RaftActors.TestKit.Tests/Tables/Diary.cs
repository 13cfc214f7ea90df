namespace RaftActors.TestKit.Tests.Tables;

public interface IDiaryCommand;

/// <summary>Returns the number of lines. Rejected if the text starts with "no", and stops the state machine if it is "poison".</summary>
public sealed record Write(string Text) : IDiaryCommand, ICommand<int>;

/// <summary>Schedules a command, and returns the time. With <paramref name="ThenReject"/> it is rejected afterwards.</summary>
public sealed record Remind(string Key, IDiaryCommand Command, TimeSpan After, bool ThenReject = false)
    : IDiaryCommand, ICommand<DateTimeOffset>;

public sealed record Forget(string Key) : IDiaryCommand, ICommand<DateTimeOffset>;

/// <summary>Writes a line and schedules itself again.</summary>
public sealed record Repeat(int Left, TimeSpan Every) : IDiaryCommand, ICommand<int>;

/// <summary>Schedules many <see cref="Count"/>s at once.</summary>
public sealed record Flood(int First, int Timers, TimeSpan After) : IDiaryCommand, ICommand<int>;

public sealed record Count : IDiaryCommand, ICommand<int>;

[RequiresVersion(7)]
public sealed record Future : IDiaryCommand, ICommand<int>;

public sealed record Lines : IQuery<List<string>>;

public sealed record Line(string Text, DateTimeOffset Time);

public sealed record DiaryState(List<Line> Lines, int Counted);

/// <summary>Notes what was applied, and when. Most of its handlers use time.</summary>
public sealed class Diary : IStateMachine<IDiaryCommand>, ISnapshotOf<DiaryState>, IAnswer<Lines, List<string>>, ITimedApply<Write, int>,
    ITimedApply<Remind, DateTimeOffset>, ITimedApply<Forget, DateTimeOffset>, ITimedApply<Repeat, int>, ITimedApply<Flood, int>,
    IApply<Count, int>, IApply<Future, int>
{
    public List<Line> Written { get; private set; } = [];

    public int Counted { get; private set; }

    public string[] Texts => [.. Written.Select(line => line.Text)];

    /// <summary>A mistake for the divergence check: it makes this member's timers differ.</summary>
    public TimeSpan ExtraDelay { get; set; }

    public int Apply(Write command, IApplyContext context)
    {
        Written.Add(command.Text switch
        {
            ['n', 'o', ..] => throw new CommandRejectedException($"'{command.Text}' after {Written.Count} lines"),
            "poison" => throw new InvalidOperationException("poison"),
            _ => new Line(command.Text, context.Now),
        });
        return Written.Count;
    }

    public DateTimeOffset Apply(Remind command, IApplyContext context)
    {
        context.Schedule(command.Key, command.Command, command.After + ExtraDelay);
        return command.ThenReject ? throw new CommandRejectedException("on second thought") : context.Now;
    }

    public DateTimeOffset Apply(Forget command, IApplyContext context)
    {
        context.Cancel(command.Key);
        return context.Now;
    }

    public int Apply(Repeat command, IApplyContext context)
    {
        if (command.Left > 1)
        {
            context.Schedule("repeat", command with { Left = command.Left - 1 }, context.Now + command.Every);
        }

        return Apply(new Write($"repeat {command.Left}"), context);
    }

    public int Apply(Flood command, IApplyContext context)
    {
        for (int i = command.First; i < command.First + command.Timers; i++)
        {
            context.Schedule($"t{i}", new Count(), command.After);
        }

        return command.Timers;
    }

    public int Apply(Count command) => ++Counted;

    public int Apply(Future command) => 0;

    public List<string> Answer(Lines query) => [.. Texts];

    public DiaryState Save() => new(Written, Counted);

    public void Load(DiaryState state) => (Written, Counted) = state;
}
