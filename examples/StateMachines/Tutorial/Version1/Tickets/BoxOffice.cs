using RaftActors;

namespace Tickets;

public interface ITicketCommand;

// Returns how many seats the customer now holds.
public sealed record Book(string Seat, string Customer) : ITicketCommand, ICommand<int>;

public sealed record SeatsOf(string Customer) : IQuery<string[]>;

public sealed partial class BoxOffice : IStateMachine<ITicketCommand>, IApply<Book, int>, IAnswer<SeatsOf, string[]>
{
    private SortedDictionary<string, string> _holders = new(StringComparer.Ordinal);

    public int Apply(Book command)
    {
        if (_holders.TryGetValue(command.Seat, out string? holder) && holder != command.Customer)
        {
            throw new CommandRejectedException($"Seat {command.Seat} is taken.");
        }

        _holders[command.Seat] = command.Customer;
        return Answer(new SeatsOf(command.Customer)).Length;
    }

    public string[] Answer(SeatsOf query) => [.. _holders.Where(seat => seat.Value == query.Customer).Select(seat => seat.Key)];
}
