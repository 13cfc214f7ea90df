using Akka.Configuration;
using Akka.Event;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>Log lines in files, by DCF's parameters.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfLogFilesSpec : IAsyncLifetime
{
    private readonly DcfCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Lines_go_to_files_below_LOG_PATH_that_do_not_grow_without_end()
    {
        string logs = _cluster.Folder.File("logs");
        Config quiet = ConfigurationFactory.ParseString("akka.loggers = [\"Akka.Event.TraceLogger, Akka\"]");
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path, Config = quiet });
        await node.SetParamAsync("LOG_PATH", logs);
        await node.SetParamAsync("LOG_PATH_PERMISSION", "750");
        await node.SetParamAsync("LOG_FILE_PERMISSION", "640");
        await node.SetParamAsync("LOG_FILENAME_FORMAT", "1");
        await node.SetParamAsync("INSTANCE_NAME", "alpha");
        await node.StartAsync(1, _cluster.OneNode);
        string file = Path.Combine(logs, "run", "dcf.rlog");
        await UntilItHasAsync(file, "first start");
        Assert.Matches(@"^UTC\+0 \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}\|alpha\|\d+\|INFO>", Read(file));
        if (!OperatingSystem.IsWindows())
        {
            const UnixFileMode Group = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
            Assert.Equal(Group, File.GetUnixFileMode(file));
            Assert.Equal(Group | UnixFileMode.UserExecute | UnixFileMode.GroupExecute, File.GetUnixFileMode(Path.GetDirectoryName(file)!));
        }

        // Both count for a node that runs.
        await node.SetParamAsync("MAX_LOG_FILE_SIZE", "1");
        await node.SetParamAsync("LOG_BACKUP_FILE_COUNT", "1");
        string filling = new('x', 600_000);
        for (int i = 0; i < 5; i++)
        {
            node.System.EventStream.Publish(new Warning("test", typeof(DcfLogFilesSpec), $"{i}{filling}"));
        }

        await UntilItHasAsync(file, "|WARN>4x");
        string backup = Assert.Single(Directory.GetFiles(Path.GetDirectoryName(file)!), f => f != file);
        Assert.Matches(@"dcf_\d{4}-\d\d-\d\d_\d{9}\.rlog$", backup);
        Assert.Contains("|WARN>3x", Read(backup), StringComparison.Ordinal);

        // Less is logged from here on, into the files too.
        await node.SetParamAsync("LOG_LEVEL", "RUN_ERR");
        node.System.EventStream.Publish(new Warning("test", typeof(DcfLogFilesSpec), "not wanted"));
        node.System.EventStream.Publish(new Error(null, "test", typeof(DcfLogFilesSpec), "wanted"));
        await UntilItHasAsync(file, "|ERROR>wanted");
        Assert.DoesNotContain("not wanted", Read(file), StringComparison.Ordinal);

        // More than at the start comes only from what begins later.
        await node.SetParamAsync("LOG_LEVEL", "DEBUG_INF");
        await UntilItHasAsync(file, "LOG_LEVEL: running components keep the log level that this node started with, INFO");
        node.System.EventStream.Publish(new Debug("test", typeof(DcfLogFilesSpec), "a detail"));
        await UntilItHasAsync(Path.Combine(logs, "debug", "dcf.dlog"), "|INFO>a detail");
    }

    [Fact]
    public async Task A_folder_that_cannot_be_written_is_named()
    {
        // A file where the folder should be stops everybody, the administrator too.
        string taken = _cluster.Folder.File("taken");
        await File.WriteAllTextAsync(taken, "");
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.File("data") });
        await node.SetParamAsync("LOG_PATH", taken);
        DcfConfigurationException refused = await Assert.ThrowsAsync<DcfConfigurationException>(
            () => node.StartAsync(1, _cluster.OneNode));
        Assert.Contains($"LOG_PATH is \"{taken}\"", refused.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_cluster.Folder.File("data")));
    }

    private static Task UntilItHasAsync(string file, string line) =>
        Poll.UntilAsync(() => Read(file).Contains(line, StringComparison.Ordinal), what: $"{file} has \"{line}\"");

    private static string Read(string file)
    {
        try
        {
            using FileStream open = new(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using StreamReader reader = new(open);
            return reader.ReadToEnd();
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // Nothing is written yet, or the file is being rotated.
            return string.Empty;
        }
    }
}
