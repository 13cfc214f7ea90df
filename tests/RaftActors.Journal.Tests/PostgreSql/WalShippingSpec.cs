using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Journal.Tests.PostgreSql;

/// <summary>
/// The example with a real server: a member and the server are killed under load, and a copy is restored from the stream.
/// </summary>
[Trait("Tier", "Extended")]
public sealed class WalShippingSpec
{
    [PostgreSqlFact]
    public async Task No_row_that_a_client_was_told_is_committed_may_be_missing_from_a_copy_that_is_restored()
    {
        string output = (await TestProgram.Dotnet("WalShipping.dll", "--seconds", "1").RunAsync()).MustBe(0).Output;

        Assert.Contains("another database is refused: its system identifier is ", output, StringComparison.Ordinal);
        Assert.Matches("promoted too early is refused: its timeline branches at .*, before acknowledged WAL", output);
        Assert.Contains("the copy is the primary now; 0 of ", output, StringComparison.Ordinal);
        Assert.Contains("the archives of all members are the same", output, StringComparison.Ordinal);
    }
}
