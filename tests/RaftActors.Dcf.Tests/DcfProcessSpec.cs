using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Dcf.Tests;

/// <summary>
/// Nodes in processes of their own, which are killed; nothing is set but a data path, a cluster configuration and certificates.
/// </summary>
[Trait("Tier", "Extended")]
public sealed class DcfProcessSpec : IAsyncLifetime
{
    private readonly ProcessGroup _nodes;
    private readonly TestCertificates _certificates;

    public DcfProcessSpec(ITestOutputHelper output)
    {
        _nodes = new ProcessGroup(output);
        _certificates = new TestCertificates(_nodes.Folder);
    }

    public async Task InitializeAsync()
    {
        for (uint id = 1; id <= 3; id++)
        {
            (await _certificates.WriteAsync(id)).Dispose();
        }

        await _certificates.RevokeAsync();
    }

    public Task DisposeAsync()
    {
        _certificates.Dispose();
        _nodes.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task What_was_acknowledged_survives_the_leaders_death_and_that_of_all_and_everybody_is_given_it()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        await UntilAsync(2, "write a", "committed");
        await _nodes.KillAsync(1);
        await UntilAsync(2, "write b", "committed");
        await StartAsync(1);
        await UntilAsync(1, "given", "a,b");

        await _nodes.KillAsync(1, 2, 3);
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        await UntilAsync(3, "write c", "committed");
        for (int node = 1; node <= 3; node++)
        {
            await UntilAsync(node, "given", "a,b,c");
        }
    }

    private async Task StartAsync(int node)
    {
        string cluster = DcfCluster.Describe(id => _nodes.PortOf(id), "LEADER FOLLOWER FOLLOWER");
        TestProgram program = TestProgram.Dotnet(typeof(ProcessNode).Assembly.Location, _nodes.Folder.Path, $"{node}", cluster);
        Assert.Equal("started", await _nodes.Start(node, program).ReadLineAsync());
    }

    private Task UntilAsync(int node, string line, string answer) =>
        Poll.UntilAsync(() => _nodes[node].AskAsync(line), last => last == answer, what: $"node {node}: {line} -> {answer}");
}
