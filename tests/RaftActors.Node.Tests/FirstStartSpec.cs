using Akka.Configuration;
using RaftActors.Node.Commands;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Mistakes that are made at a first start are told before anything begins, with the values that do not go together.</summary>
public sealed class FirstStartSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("akka.remote.dot-netty.tcp.hostname = localhost", "raft-actors.nodes.1", "127.0.0.1:4251", "localhost:4251")]
    [InlineData("akka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"", "raft-actors.nodes.1", "127.0.0.1:4251", "0.0.0.0:4251")]
    [InlineData("akka.remote.dot-netty.tcp.hostname = \"\"", "raft-actors.nodes.1", "127.0.0.1:4251", "0.0.0.0:4251")]
    [InlineData("akka.remote.dot-netty.tcp.port = 4252", "raft-actors.nodes.1", "127.0.0.1:4251", "127.0.0.1:4252")]
    [InlineData("akka.remote.dot-netty.tcp.port = 65536", "akka.remote.dot-netty.tcp.port", "65536", "0 to 65535")]
    [InlineData("akka.remote.dot-netty.tcp.hostname = \"127.0.0.1:4251\"", "akka.remote.dot-netty.tcp.hostname", "127.0.0.1:4251", "without the port")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = 31KiB", "akka.remote.dot-netty.tcp.maximum-frame-size", "31KiB", "32000")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = big", "akka.remote.dot-netty.tcp.maximum-frame-size", "big", "such as 1MiB")]
    [InlineData("raft-actors.nodes = 5", "raft-actors.nodes", "5", "section")]
    [InlineData("raft-actors.streams = 5", "raft-actors.streams", "5", "list")]
    [InlineData("raft-actors.streams = []", "raft-actors.streams", "", "names no stream")]
    public async Task Values_that_do_not_go_together_are_refused(string mistake, string key, string value, string says)
    {
        RaftConfigurationException e = await RefusedAsync($"include {TestHocon.Quote(Path.Combine(Repository.Root, "config", "three-nodes", "node1.conf"))}\n{mistake}");

        Assert.Equal((key, value), (e.Key, e.Value ?? ""));
        Assert.Contains(says, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_forgotten_journal_is_not_taken_for_one_in_memory()
    {
        const string Streams = "raft-actors { node-id = 1, nodes { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = x } ] }\n";

        await File.WriteAllTextAsync(_folder.File("plain.conf"), Streams);
        Config config = await NodeCommand.LoadAsync(_folder.File("plain.conf"), nodeId: null, CancellationToken.None);
        Assert.Equal("raft-actors.journal.wal", PluginSettings.Journal(config));
        Assert.Equal("raft-actors.snapshot-store.file", PluginSettings.Snapshots(config));
        const string Memory = "akka.persistence.journal.inmem";
        Assert.Equal(Memory, PluginSettings.Journal(await LoadAsync($"{Streams}akka.persistence.journal.plugin = {Memory}")));
    }

    [Fact]
    public async Task A_public_name_is_what_the_member_list_must_have()
    {
        string config = $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "three-nodes", "node1.conf"))}}
            akka.remote.dot-netty.tcp { hostname = "0.0.0.0", port = 2552, public-hostname = "127.0.0.1", public-port = 4251 }
            """;

        Assert.Equal(1u, NodeSettings.Check(await LoadAsync(config)).NodeId.Value);
    }

    [Fact]
    public async Task A_file_without_the_section_is_refused_with_what_it_needs()
    {
        await LoadAsync("akka.actor.provider = remote");
        (int code, string output, string errors) = await Tool.RunAsync("node", "--config", _folder.File("node.conf"));

        Assert.Equal(ExitCode.Configuration, code);
        Assert.Contains("The file needs a section raft-actors {", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("is up", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status --nodes nonsense", "'nonsense' is not the address of a node")]
    [InlineData("status --nodes 127.0.0.1:1,127.0.0.1", "'127.0.0.1' is not the address of a node")]
    [InlineData("transfer --stream 1 --node here", "'here' is not the address of a node")]
    [InlineData("recover --stream 1 --survivor 1=here", "'1=here' is not ID=HOST:PORT")]
    public async Task An_address_that_is_none_is_a_usage_error(string command, string says)
    {
        (int code, _, string errors) = await Tool.RunAsync(command.Split(' '));

        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains(says, errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Usage_lines_have_the_name_of_the_program()
    {
        (int code, string output, _) = await Tool.RunAsync("journal", "verify", "--help");

        Assert.Equal(ExitCode.Ok, code);
        Assert.Contains("raftactors journal verify <directory>", output, StringComparison.Ordinal);
        Assert.DoesNotContain("RaftActors.Node", output, StringComparison.Ordinal);
    }

    private async Task<RaftConfigurationException> RefusedAsync(string text)
    {
        Config config = await LoadAsync(text);
        return Assert.Throws<RaftConfigurationException>(() => NodeSettings.Check(config));
    }

    private async Task<Config> LoadAsync(string text)
    {
        await File.WriteAllTextAsync(_folder.File("node.conf"), text);
        return await NodeSettings.LoadAsync(_folder.File("node.conf"), CancellationToken.None);
    }
}
