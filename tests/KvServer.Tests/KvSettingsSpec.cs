using KvServer.Hosting;
using Microsoft.Data.Sqlite;
using Xunit;

namespace KvServer.Tests;

/// <summary>The configuration file of the server: read like that of a node, with its own settings known.</summary>
[Trait("Tier", "Quick")]
public sealed class KvSettingsSpec : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task Settings_may_be_written_as_people_write_them()
    {
        KvSettings settings = await LoadAsync("KV-Server { Max-Value-Size = 1.5 mib, resp.port = \"7000\", }\r\nRaft-Actors.stream-defaults.Max-Entry-Size = 5.5MiB");

        Assert.Equal((1_572_864, 7000), (settings.Server.Limits.MaxArgument, settings.Server.Endpoint.Port));
        Assert.Equal(5_767_168, settings.Config.GetByteSize("raft-actors.stream-defaults.max-entry-size"));
    }

    [Theory]
    [InlineData("kv-server {\n  resp.port = 7000\n", "line 1, column 11: this '{' is never closed")]
    [InlineData("kv-server = 5", "kv-server is '5'; allowed is a section")]
    [InlineData("kv-server.resp = 5", "kv-server.resp is '5'; allowed is a section")]
    [InlineData("kv-server.prot = 5", "There is no setting kv-server.prot")]
    [InlineData("raft-actors.stream-defaults.max-entry-size = big", "'raft-actors.stream-defaults.max-entry-size' is 'big'")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = 1000b", "must be a size from 32000")]
    public async Task Mistakes_are_told_with_key_value_and_what_is_allowed(string text, string says)
    {
        StartException e = await Assert.ThrowsAsync<StartException>(() => LoadAsync(text));

        Assert.Equal(ExitCode.Configuration, e.ExitCode);
        Assert.Contains(says, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_data_folder_with_a_semicolon_stays_one_name()
    {
        Assert.Equal("/data;1/journal.db", new SqliteConnectionStringBuilder(SqliteFile.ConnectionString("/data;1/journal.db")).DataSource);
    }

    private async Task<KvSettings> LoadAsync(string text)
    {
        await File.WriteAllTextAsync(_file, text);
        return await KvSettings.LoadAsync(new CommandLineOptions { NodeId = 1, ClusterFile = "none", DataFolder = "none", ConfigFile = _file });
    }
}
