using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

[Trait("Tier", "Quick")]
public sealed class WindowsPathSpec
{
    [Theory]
    [InlineData("\"C:\\\\temp\\\\raft\"")]
    [InlineData("\"\"\"C:\\temp\\raft\"\"\"")]
    public async Task An_escaped_path_must_arrive_as_it_is_meant(string value)
    {
        Config config = await LoadAsync(value);

        Assert.Equal(@"C:\temp\raft", WalSettings.From(config.GetConfig(RaftJournal.JournalPluginId)).Directory);
        Assert.Equal(@"C:\temp\raft", FileSnapshotSettings.From(config.GetConfig(RaftJournal.SnapshotStorePluginId)).Directory);
    }

    [Fact]
    public async Task A_path_whose_backslashes_were_read_as_escapes_must_be_refused_with_the_remedy()
    {
        Config config = await LoadAsync("\"C:\\temp\\raft\"");

        Action[] readers =
        [
            () => WalSettings.From(config.GetConfig(RaftJournal.JournalPluginId)),
            () => FileSnapshotSettings.From(config.GetConfig(RaftJournal.SnapshotStorePluginId)),
            () => _ = new RaftSettings(config),
        ];

        Assert.All(readers, read =>
            Assert.Contains(@"In C:\temp\raft, write / or \\", Assert.ThrowsAny<Exception>(read).Message, StringComparison.Ordinal));
    }

    private static async Task<Config> LoadAsync(string value)
    {
        using TemporaryFolder folder = new();
        await File.WriteAllTextAsync(folder.File("node.conf"), $$"""
            raft-actors { journal.wal.directory = {{value}}, snapshot-store.file.directory = {{value}}, state-directory = {{value}} }
            """);
        return (await HoconFile.LoadAsync(folder.File("node.conf"))).WithFallback(RaftJournal.DefaultConfig());
    }
}
