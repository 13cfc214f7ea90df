namespace RaftActors.Hosting.Tests.Seating;

public interface ISeatCommand;

public sealed record Hold(string Seat, TimeSpan For) : ISeatCommand, ICommand<DateTimeOffset>;

public sealed record Release(string Seat) : ISeatCommand, ICommand<bool>;

public sealed record HeldSeats : IQuery<string[]>;

/// <summary>The state machine of docs/guides/timers.md.</summary>
public sealed partial class Seats : IStateMachine<ISeatCommand>, ITimedApply<Hold, DateTimeOffset>, ITimedApply<Release, bool>
{
    private HashSet<string> _held = [];

    public DateTimeOffset Apply(Hold command, IApplyContext context)
    {
        if (_held.Contains(command.Seat))
        {
            throw new CommandRejectedException($"{command.Seat} is taken");
        }

        context.Schedule($"hold/{command.Seat}", new Release(command.Seat), command.For);
        _held.Add(command.Seat);
        return context.Now + command.For;
    }

    public bool Apply(Release command, IApplyContext context)
    {
        context.Cancel($"hold/{command.Seat}");
        return _held.Remove(command.Seat);
    }
}

public sealed partial class Seats : IAnswer<HeldSeats, string[]>, ISnapshotOf<HashSet<string>>
{
    public string[] Answer(HeldSeats query) => [.. _held.Order(StringComparer.Ordinal)];

    public HashSet<string> Save() => _held;

    public void Load(HashSet<string> state) => _held = state;
}
