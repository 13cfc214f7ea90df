using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>A library with the WAL-reset bug.</summary>
public sealed class WalResetSpec
{
    [Fact]
    public async Task A_commit_that_a_plain_checkpoint_loses_must_survive_ours()
    {
        using TemporaryFolder folder = new();

        Assert.Equal("plain 0, ours 1", await OlderSqlite.RunAsync(nameof(WalResetRace), folder.Path));
    }

    [Theory]
    [InlineData("3.44.5 3.45.1 3.50.4 3.50.6 3.51.2", true)]
    [InlineData("3.44.6 3.50.7 3.51.3 3.53.3", false)]
    public void The_SQL_log_store_must_refuse_exactly_the_affected_versions(string versions, bool isAffected) =>
        Assert.All(versions.Split(' '), version => Assert.Equal(isAffected, SqliteCheck.WhyUnsafe(version, "journal.db") is not null));
}
