using RaftActors.TestKit;
using Xunit;

namespace Tickets.Tests;

public sealed class StoredDataSpec
{
    [Fact]
    public Task The_box_office_must_be_deterministic_and_read_its_old_data() => StateMachineCheck.RunStrictAsync(
        () => new BoxOffice(),
        commands: [new Book("A1", "ann"), new Book("A2", "ann"), new Book("A3", "ann"), new Book("A1", "bob")],
        queries: [new SeatsOf("ann"), new SeatsOf("bob")],
        samples: "Samples");
}
