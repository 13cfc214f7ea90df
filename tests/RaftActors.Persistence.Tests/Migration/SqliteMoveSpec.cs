using Microsoft.Data.Sqlite;

namespace RaftActors.Persistence.Tests.Migration;

[Trait("Tier", "Extended")]
public sealed class SqliteMoveSpec
{
    private const string OlderTables =
        "table-mapping = sqlite, delete-compatibility-mode = true, tag-write-mode = Csv, tag-read-mode = Csv";

    [Fact]
    public async Task The_tables_of_the_older_plugin_must_be_copied_while_in_use_and_caught_up_in_both_directions()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        Service moved = Service.OnRaft(cluster.System(1));
        string database = $"Data Source={cluster.Folder.File("old.db")};Pooling=false";
        string source = cluster.SqlFile("SQLite.MS", database, OlderTables);
        Service old = await cluster.StartOnSqlAsync(source);
        await old.WriteAsync("untyped", "green from long ago");
        await ExecuteAsync(database, "UPDATE event_journal SET serializer_id = NULL, manifest = 'System.String'");
        await PrepareAsync(old, "in");

        (await cluster.RunAsync("import", "--sql", source, "--live")).MustBe(0, "\"outcome\":\"unfinished\",\"copied_events\":4");
        Assert.Contains("import into this journal has not finished", await moved.RecoveryFailureAsync("in"), StringComparison.Ordinal);

        await ChangeAsync(old, "in");
        await old.WriteAsync("gone", "green 1", "green 2");
        long seen = (await old.GreenAsync(0))[^1].Offset;
        await old.CompactAsync("gone");
        await old.DeleteSnapshotsAsync("gone", 2);
        await ExecuteAsync(database, "DELETE FROM event_journal WHERE is_deleted"); // As the older plugin deletes.
        (await cluster.RunAsync("import", "--sql", source)).MustBe(0, "\"copied_events\":1,\"events\":3,\"persistence_ids\":5");

        await AssertEqualAsync(old, moved, "in");
        Assert.Equal(["green from long ago"], await moved.RecoverAsync("untyped"));
        Assert.Equal(3, await moved.WriteAsync("gone", "green 3"));
        Assert.Equal([(seen + 1, "green 3")], await moved.GreenAsync(seen));

        string destination = cluster.SqlFile("SQLite.MS", $"Data Source={cluster.Folder.File("new.db")};Pooling=false", OlderTables);
        await PrepareAsync(moved, "out");
        (await cluster.RunAsync("export", "--sql", destination, "--live")).MustBe(0, "unfinished");
        await ChangeAsync(moved, "out");
        (await cluster.RunAsync("export", "--sql", destination)).MustBe(0, "\"outcome\":\"done\",\"copied_events\":1,");

        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(cluster.Folder.File("new.db")) == OwnerOnly);

        Service back = await cluster.StartOnSqlAsync(destination);
        await AssertEqualAsync(moved, back, "out");
        Assert.Equal(["green from long ago"], await back.RecoverAsync("untyped"));
    }

    internal static async Task ExecuteAsync(string database, string text)
    {
        await using SqliteConnection connection = new(database);
        await connection.OpenAsync();
        await using SqliteCommand command = new(text, connection);
        await command.ExecuteNonQueryAsync();
    }

    private static async Task PrepareAsync(Service service, string id)
    {
        await service.WriteAsync(id, "green one", "two");
        await service.WriteAsync($"{id}-pruned", "one");
        await service.CompactAsync($"{id}-pruned");
        await service.WriteAsync($"{id}-pruned", "two");
        await service.WriteAsync($"{id}-replaced", "one");
        await service.CompactAsync($"{id}-replaced");
    }

    private static async Task ChangeAsync(Service service, string id)
    {
        await service.CompactAsync(id);
        await service.WriteAsync(id, "green three");
        await service.DeleteSnapshotsAsync($"{id}-pruned", 1);
        await service.CompactAsync($"{id}-replaced");
    }

    private static async Task AssertEqualAsync(Service source, Service copy, string id)
    {
        Assert.Equal(await source.AllEventsAsync(), await copy.AllEventsAsync());
        Assert.Equal(["green one", "two", "green three"], await copy.RecoverAsync(id));
        Assert.Null(await copy.SnapshotAsync($"{id}-pruned"));
        Assert.Equal(await source.SnapshotAsync($"{id}-replaced"), await copy.SnapshotAsync($"{id}-replaced"));
    }
}
