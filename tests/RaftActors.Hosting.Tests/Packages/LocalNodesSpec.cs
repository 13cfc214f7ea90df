using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>All ways to start a template's application, one after another in one folder. Only the ports differ from the manual.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed partial class LocalNodesSpec(PackagesFixture made, ITestOutputHelper log) : IClassFixture<PackagesFixture>, IDisposable
{
    private const int AppHost = 0;
    private const int Development = 80;

    private static readonly int[] Nodes = [1, 2, 3];
    private static readonly Application Shop = new("raft-app", "Shop", "/stock/nails", HttpMethod.Post, amount => $"{amount}");

    private static readonly Application Bank =
        new("raft-cluster", "Bank", "/wallets/ann", HttpMethod.Put, amount => $"deposits/{Guid.NewGuid()}?amount={amount}");

    private readonly WebProcesses _servers = new(log) { Host = "localhost" };
    private Application _application = Shop;

    private string Solution => Path.Combine(made.Folder, _application.Name);

    private string Project => Path.Combine(Solution, _application.Name);

    [Fact]
    public async Task Development_node_AppHost_and_the_README_s_commands_must_each_find_their_data()
    {
        await CreateAsync(Shop);
        await RunDevelopmentNodeAsync(expected: 7);
        await RunAppHostAsync(expected: 100);
        await RunAppHostAsync(expected: 200);

        string first = CommandOf(Path.Combine(Repository.Root, "README.md"), "--Raft:NodeId 1");
        string Likewise(int node) =>
            first.Replace("run --", "run --no-build --").Replace("5001", $"500{node}").Replace("Id 1", $"Id {node}");
        await RunNodesAsync(node => node == 1 ? first : Likewise(node), expected: 300);
        await RunNodesAsync(node => CommandOf(Path.Combine(Solution, "README.md"), $"--Raft:NodeId {node}"), expected: 400);
        await RunDevelopmentNodeAsync(expected: 14);

        Assert.True(Directory.Exists($"{Solution}/data/development/log"));
        Assert.Equal(["1", "2", "3"], Directory.GetDirectories($"{Solution}/data/shop").Select(Path.GetFileName).Order());
        Assert.False(Directory.Exists(Path.Combine(Project, "data")));
    }

    [Fact]
    public async Task Wallets_must_keep_their_deposits_however_their_nodes_are_started()
    {
        await CreateAsync(Bank);
        await RunDevelopmentNodeAsync(expected: 7);
        await RunAppHostAsync(expected: 100);
        await RunNodesAsync(node => CommandOf(Path.Combine(Solution, "README.md"), $"--Raft:NodeId {node}"), expected: 200);
        await RunDevelopmentNodeAsync(expected: 14);
    }

    public void Dispose() => _servers.Dispose();

    private static string CommandOf(string readme, string part) => File.ReadLines(readme)
        .Single(line => line.StartsWith("    dotnet run", StringComparison.Ordinal) && line.Contains(part, StringComparison.Ordinal))
        .Split('#')[0].Replace("\"", "");

    [GeneratedRegex(@"\b(?:(?<web>50)|40|150)(?<node>0[123]|8[01])\b")]
    private static partial Regex Port();

    private string WithFreePorts(string text) => Port().Replace(text, port => port.Groups["web"].Success
        ? $"{_servers.WebPortOf(int.Parse(port.Groups["node"].Value))}"
        : $"{_servers.PortOf(0, port.Value)}");

    private async Task CreateAsync(Application application)
    {
        _application = application;
        await made.RunTemplateAsync(made.Folder, application.Template, "-n", application.Name, "--aspire");
        foreach (string pattern in (string[])["launchSettings.json", "appsettings.Production.json", "AppHost.cs"])
        {
            foreach (string file in Directory.GetFiles(Solution, pattern, SearchOption.AllDirectories))
            {
                await File.WriteAllTextAsync(file, WithFreePorts(await File.ReadAllTextAsync(file)));
            }
        }

        await made.RunAsync(Solution, "dotnet", "build", "-warnaserror", "-warnnotaserror:NU1603");
    }

    private TestProcess Start(int node, string folder, string command) => _servers.Start(
        node,
        new TestProgram(WithFreePorts(command).Split(' ', StringSplitOptions.RemoveEmptyEntries)).In(folder).AsBuild()
            .With("Raft__Secret", Nodes.Contains(node) ? Network.Site.Secret : null));

    private async Task RunDevelopmentNodeAsync(int expected)
    {
        Start(Development, Project, "dotnet run");
        await _servers.GetAsync(Development, "/health/ready");
        Assert.Equal(expected, await AddAsync(Development, 7));
        await StopAsync(Development);
    }

    private async Task RunAppHostAsync(int expected)
    {
        Start(AppHost, Solution, CommandOf(Path.Combine(Solution, "README.md"), "AppHost"));
        await MustReplicateAsync(expected);
        await StopAsync(AppHost);
    }

    private async Task RunNodesAsync(Func<int, string> command, int expected)
    {
        // The first command builds what the others run.
        foreach (int node in Nodes)
        {
            Start(node, Project, command(node));
            await _servers.GetAsync(node, "/health/live");
        }

        await MustReplicateAsync(expected);
        await StopAsync(Nodes);
    }

    private async Task MustReplicateAsync(int expected)
    {
        await Task.WhenAll(Nodes.Select(node => _servers.GetAsync(node, "/health/ready")));
        Assert.Equal(expected, await AddAsync(1, 100));
        Assert.Equal(expected, await _servers.TotalAsync(2, _application.Total));
        Assert.Equal(expected, await _servers.TotalAsync(3, _application.Total));
    }

    private async Task<long> AddAsync(int node, int amount)
    {
        WebReply? reply = await _servers.TrySendAsync(node, _application.Method, $"{_application.Total}/{_application.Add(amount)}");
        Assert.True(reply is { IsSuccess: true }, $"Node {node} has answered: {reply}");
        return reply.As<long>();
    }

    // The AppHost ends before its nodes do, and a node still has its peers' port and its data folder after it has closed its web port.
    private async Task StopAsync(params int[] processes)
    {
        await Task.WhenAll(processes.Select(process => _servers[process].TerminateAsync()));
        await Poll.UntilAsync(() => !IsAnyNodeRunning(), what: "all nodes have ended");
    }

    private bool IsAnyNodeRunning()
    {
        Process[] namesakes = Process.GetProcessesByName(_application.Name);
        try
        {
            return namesakes.Any(process => process.MainModule?.FileName.StartsWith(Project, StringComparison.Ordinal) == true);
        }
        catch (Exception e) when (e is Win32Exception or InvalidOperationException)
        {
            // One has just ended, so the list is out of date.
            return true;
        }
        finally
        {
            Array.ForEach(namesakes, process => process.Dispose());
        }
    }

    /// <summary><c>Total</c> is the path of a number. A request with <c>Method</c> to its subpath <c>Add</c> increases it.</summary>
    private sealed record Application(string Template, string Name, string Total, HttpMethod Method, Func<int, string> Add);
}
