using Akka.Hosting;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>Only the owner can read the application's data. Windows has no such modes, so there nothing counts as shared.</summary>
[Trait("Tier", "Quick")]
public sealed class PermissionsSpec
{
    [Fact]
    public async Task State_must_be_private_also_where_an_earlier_release_has_written_it()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        await cluster.BookAsync(1, 1);
        await RaftBackup.WriteAsync(cluster.System(1), Path.Combine(cluster.DataOf(1), "backup"));
        Assert.True(File.Exists(Path.Combine(cluster.StoreOf(1), "state.db-wal")));
        Assert.Empty(SharedIn(cluster.DataOf(1)));

        await cluster.StopAsync(1);
        string root = Path.Combine(cluster.DataOf(1), "state"), own = Directory.CreateDirectory(Path.Combine(root, "notes")).FullName;
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        string link = Directory.CreateSymbolicLink(Path.Combine(Directory.GetDirectories(root, "*-state")[0], "link"), own).FullName;
        foreach (string path in Directory.GetFileSystemEntries(root, "*", SearchOption.AllDirectories).Append(root))
        {
            File.SetUnixFileMode(path, File.GetUnixFileMode(path) | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        }

        await cluster.StartAsync(1);

        Assert.Equal(1, await cluster.TotalAsync(1));
        Assert.Equal([root, own], SharedIn(cluster.DataOf(1)).Except([link]).Order());
    }

    [Fact]
    public async Task Imported_copy_must_be_private()
    {
        using TestStore store = new("CREATE TABLE t (a)");

        await store.ImportAsync(await store.ExportAsync());
        store.Apply("INSERT INTO t VALUES (1)");

        Assert.Empty(SharedIn(store.Folder));
    }

    [Fact]
    public async Task Log_in_a_SQLite_journal_must_be_private()
    {
        using TemporaryFolder folder = new();
        string hocon = $$""""
            raft-actors.journal.plugin = akka.persistence.journal.sql
            akka.persistence.journal.sql {
              provider-name = SQLite.MS
              connection-string = """Data Source={{folder.File("sql/journal.db")}};Pooling=false"""
              auto-initialize = on
              replay-filter.mode = fail
            }
            """";
        await using HostCluster cluster = new(1, streams: akka => akka
            .AddHocon(hocon, HoconAddMode.Prepend)
            .AddHocon(Akka.Persistence.Sql.SqlPersistence.DefaultConfiguration, HoconAddMode.Append)
            .WithRaftStream<Ledger>("ledger"));

        await cluster.StartAllAsync();

        Assert.True(File.Exists(folder.File("sql/journal.db")));
        Assert.Empty(SharedIn(folder.Path));
    }

    private static string[] SharedIn(string folder) =>
    [
        .. from entry in new DirectoryInfo(folder).EnumerateFileSystemInfos("*", SearchOption.AllDirectories)
           where !OperatingSystem.IsWindows() && entry.Exists && ((int)entry.UnixFileMode & 0b111_111) != 0
           select entry.FullName,
    ];
}
