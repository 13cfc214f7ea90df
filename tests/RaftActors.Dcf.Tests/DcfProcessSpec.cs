using System.Diagnostics;
using System.Globalization;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>
/// Nodes in processes of their own, which are killed; nothing is set but a data path, a cluster configuration and certificates.
/// </summary>
[Trait("Tier", "Full")]
public sealed class DcfProcessSpec : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private readonly TestCertificates _certificates;
    private readonly string _cluster = TestNode.ThreeNodes();
    private readonly Process?[] _nodes = new Process?[3];

    public DcfProcessSpec() => _certificates = new TestCertificates(_folder);

    public async Task InitializeAsync()
    {
        for (uint id = 1; id <= 3; id++)
        {
            (await _certificates.WriteAsync(id)).Dispose();
        }

        await _certificates.RevokeAsync();
    }

    public async Task DisposeAsync()
    {
        for (int i = 0; i < _nodes.Length; i++)
        {
            await KillAsync(i);
        }

        _certificates.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task What_was_acknowledged_survives_the_leaders_death_and_that_of_all_and_everybody_is_given_it()
    {
        await Task.WhenAll(StartAsync(0), StartAsync(1), StartAsync(2));
        Assert.Equal("committed", await AskAsync(1, "write a"));
        await KillAsync(0);
        await UntilAsync(1, "write b", "committed");
        await StartAsync(0);
        await UntilAsync(0, "given", "a,b");

        await Task.WhenAll(KillAsync(0), KillAsync(1), KillAsync(2));
        await Task.WhenAll(StartAsync(0), StartAsync(1), StartAsync(2));
        await UntilAsync(2, "write c", "committed");
        for (int i = 0; i < 3; i++)
        {
            await UntilAsync(i, "given", "a,b,c");
        }
    }

    private async Task StartAsync(int at)
    {
        ProcessStartInfo start = new("dotnet") { RedirectStandardInput = true, RedirectStandardOutput = true };
        string id = (at + 1).ToString(CultureInfo.InvariantCulture);
        foreach (string argument in new[] { "exec", typeof(ProcessNode).Assembly.Location, _folder.Path, id, _cluster })
        {
            start.ArgumentList.Add(argument);
        }

        Process node = Process.Start(start)!;
        _nodes[at] = node;
        Assert.Equal("started", await node.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60)));
    }

    private async Task KillAsync(int at)
    {
        if (_nodes[at] is { } node)
        {
            node.Kill();
            await node.WaitForExitAsync();
            node.Dispose();
            _nodes[at] = null;
        }
    }

    private async Task<string?> AskAsync(int at, string line)
    {
        await _nodes[at]!.StandardInput.WriteLineAsync(line);
        await _nodes[at]!.StandardInput.FlushAsync();
        return await _nodes[at]!.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60));
    }

    private Task UntilAsync(int at, string line, string answer) =>
        Poll.UntilAsync(() => AskAsync(at, line), last => last == answer, TimeSpan.FromSeconds(60), $"node {at + 1}: {line} -> {answer}");
}
