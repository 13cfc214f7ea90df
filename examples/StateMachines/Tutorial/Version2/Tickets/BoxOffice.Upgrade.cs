using RaftActors;
using RaftActors.Protocol;

namespace Tickets;

// Returns whether the customer held the seat.
[RequiresVersion(2)]
public sealed record Cancel(string Seat, string Customer) : ITicketCommand, ICommand<bool>;

public sealed partial class BoxOffice : IApply<Cancel, bool>
{
    public int StateMachineVersion => 2;

    public bool Apply(Cancel command) => _holders.GetValueOrDefault(command.Seat) == command.Customer && _holders.Remove(command.Seat);

    public int Apply(Book command, EntryId id, int version)
    {
        string[] held = Answer(new SeatsOf(command.Customer));
        if (version >= 2 && held.Length >= 2 && !held.Contains(command.Seat))
        {
            throw new CommandRejectedException("A customer may hold two seats.");
        }

        return Apply(command);
    }
}
