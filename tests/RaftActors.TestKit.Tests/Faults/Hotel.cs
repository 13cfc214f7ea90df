using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Faults;

public enum HotelFlaw
{
    None,
    LeaderChangesState,
    LeaderCallbackThrows,
    OnlyLeaderEmits,
    OnlyLeaderSchedules,
    TimerOutlivesHold,
    TimerCountIsNotSaved,
    RepetitionIsNotSaved,
    LoadThrowsAfterTimer,
}

public interface IHotelCommand;

public sealed record Hold(string Room) : IHotelCommand, ICommand<int>;

public sealed record Release(string Room) : IHotelCommand;

public sealed record Lapse(string Room) : IHotelCommand;

/// <summary>Changes the state, and then throws.</summary>
public sealed record Flood : IHotelCommand;

public sealed record Held(string Room) : IRaftEvent;

public sealed record CountLapsed : IQuery<int>;

public sealed record HotelState(SortedDictionary<string, int> Holds, int Lapsed, int Renewals);

/// <summary>A state machine in memory with timers and events, and at most one mistake.</summary>
internal sealed class Hotel(HotelFlaw flaw, Action? onLapse = null) : IStateMachine<IHotelCommand>, ISnapshotOf<HotelState>,
    ITimedApply<Hold, int>, ITimedApply<Release>, IApply<Lapse>, IApply<Flood>, IAnswer<CountLapsed, int>
{
    private SortedDictionary<string, int> _holds = new(StringComparer.Ordinal);
    private int _lapsed;
    private int _renewals;
    private bool _leads;

    public int Apply(Hold command, IApplyContext context)
    {
        if (flaw != HotelFlaw.OnlyLeaderSchedules || _leads)
        {
            context.Schedule(command.Room, new Lapse(command.Room), TimeSpan.FromMinutes(30));
        }

        if (flaw != HotelFlaw.OnlyLeaderEmits || _leads)
        {
            context.Emit(new Held(command.Room));
        }

        return _holds.TryAdd(command.Room, 1) ? 0 : ++_renewals;
    }

    public void Apply(Release command, IApplyContext context)
    {
        if (_holds.Remove(command.Room) && flaw != HotelFlaw.TimerOutlivesHold)
        {
            context.Cancel(command.Room);
        }
    }

    public void Apply(Lapse command)
    {
        onLapse?.Invoke();
        _lapsed += _holds[command.Room];
        _holds.Remove(command.Room);
    }

    public void Apply(Flood command)
    {
        _holds.Clear();
        throw new InvalidOperationException("The cellar is flooded.");
    }

    public int Answer(CountLapsed query) => _lapsed;

    public void OnLeaderStart(Term term)
    {
        _leads = true;
        if (flaw == HotelFlaw.LeaderChangesState)
        {
            _renewals = 0;
        }

        if (flaw == HotelFlaw.LeaderCallbackThrows && _holds.Count > 0)
        {
            throw new InvalidOperationException("The hotel is not empty.");
        }
    }

    public void OnLeaderStop(Term term, string reason) => _leads = false;

    public HotelState Save() =>
        new(_holds, flaw == HotelFlaw.TimerCountIsNotSaved ? 0 : _lapsed, flaw == HotelFlaw.RepetitionIsNotSaved ? 0 : _renewals);

    public void Load(HotelState state) => (_holds, _lapsed, _renewals) =
        flaw == HotelFlaw.LoadThrowsAfterTimer && state.Lapsed > 0 ? throw new FormatException("Cannot load lapsed holds.") : state;
}
