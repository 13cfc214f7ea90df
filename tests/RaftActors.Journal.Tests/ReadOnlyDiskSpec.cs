using Akka.Configuration;
using Microsoft.Data.Sqlite;
using RaftActors.Journal.Tests.Sqlite;

namespace RaftActors.Journal.Tests;

/// <summary>A disk that was mounted for reading only, as after an error of the device: no other process is to blame for it.</summary>
public sealed class ReadOnlyDiskSpec
{
    [SmallDiskTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_only_disk_must_be_named_and_nobody_else(bool sqlite)
    {
        using SmallDisk disk = new(4096);
        Config plugins = sqlite
            ? SqliteSpec.PluginsOf(Path.Combine(disk.Path, "journal.db"), Path.Combine(disk.Path, "snapshots"))
            : Plugins.Config(disk.Path);
        await using (OneNode node = await OneNode.StartAsync(plugins))
        {
            Assert.IsType<ProposalCommitted>(await node.WriteAsync());
        }

        SqliteConnection.ClearAllPools();
        disk.MakeReadOnly();
        StreamStartException refused = await Assert.ThrowsAsync<StreamStartException>(() => OneNode.StartAsync(plugins));
        Assert.Contains("the disk is read-only", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("another process", refused.Message, StringComparison.Ordinal);
    }
}
