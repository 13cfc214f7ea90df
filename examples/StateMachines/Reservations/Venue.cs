using RaftActors;

namespace Reservations;

public interface IVenueCommand;

// Returns when the hold ends.
public sealed record Hold(string Seat, string Customer, int Seconds) : IVenueCommand, ICommand<DateTimeOffset>;

public sealed record Buy(string Seat, string Customer) : IVenueCommand, ICommand<Seat>;

// Sent only by a hold's timer.
public sealed record Expire(string Seat) : IVenueCommand, ICommand<Seat>;

public sealed record AllSeats : IQuery<Seat[]>;

public sealed record Seat(string Name, string? Customer = null, DateTimeOffset? HeldUntil = null, bool Sold = false, int ExpiredHolds = 0);

/// <summary>The state machine of one tenant.</summary>
public sealed class Venue : IStateMachine<IVenueCommand>, ISnapshotOf<SortedDictionary<string, Seat>>,
    ITimedApply<Hold, DateTimeOffset>, ITimedApply<Buy, Seat>, IApply<Expire, Seat>, IAnswer<AllSeats, Seat[]>
{
    private SortedDictionary<string, Seat> _seats = new(StringComparer.Ordinal);

    public DateTimeOffset Apply(Hold command, IApplyContext context)
    {
        Seat seat = _seats.GetValueOrDefault(command.Seat) ?? new Seat(command.Seat);
        if (seat.Customer is not null)
        {
            throw new CommandRejectedException($"Seat {seat.Name} is taken.");
        }

        DateTimeOffset until = context.Now.AddSeconds(Math.Clamp(command.Seconds, 1, 3600));
        context.Schedule(seat.Name, new Expire(seat.Name), until);
        _seats[seat.Name] = seat with { Customer = command.Customer, HeldUntil = until };
        return until;
    }

    public Seat Apply(Buy command, IApplyContext context)
    {
        // A timer can be late, so the deadline is checked here too.
        if (!_seats.TryGetValue(command.Seat, out Seat? seat) || seat.Customer != command.Customer || !(context.Now < seat.HeldUntil))
        {
            throw new CommandRejectedException($"{command.Customer} has no hold on seat {command.Seat}.");
        }

        context.Cancel(seat.Name);
        return _seats[seat.Name] = seat with { HeldUntil = null, Sold = true };
    }

    public Seat Apply(Expire command) => _seats[command.Seat] = new Seat(command.Seat, ExpiredHolds: _seats[command.Seat].ExpiredHolds + 1);

    public Seat[] Answer(AllSeats query) => [.. _seats.Values];

    public SortedDictionary<string, Seat> Save() => _seats;

    public void Load(SortedDictionary<string, Seat> state) => _seats = state;
}
