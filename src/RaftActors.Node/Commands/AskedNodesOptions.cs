using System.CommandLine;
using Akka.Configuration;
using RaftActors.Node.Watching;

namespace RaftActors.Node.Commands;

/// <summary>The options that say which nodes to ask.</summary>
internal sealed class AskedNodesOptions
{
    private readonly Option<string[]> _nodes = new("--nodes", "--node")
    {
        Description = "Where the nodes listen, host:port, comma-separated or repeated.",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<string?> _config = new("--config") { Description = "Take nodes and TLS from this HOCON or JSON file." };

    private readonly Option<string> _system = OptionRules.SystemName();
    private readonly Option<double> _timeout;

    public AskedNodesOptions(Command command, Option<double>? timeout = null)
    {
        _timeout = timeout ?? OptionRules.Timeout("Seconds to wait for each node.", 3);
        OptionRules.MustBeAddresses(_nodes);
        command.Add(_nodes);
        command.Add(_config);
        command.Add(_system);
        command.Add(_timeout);
    }

    /// <summary>Finds the nodes and lets the command ask them. Gives its exit code, or that of what is wrong with the nodes.</summary>
    public async Task<int> AskAsync(ParseResult parsed, Func<AskedNodes, Task<int>> ask, CancellationToken cancellationToken)
    {
        string[] nodes = parsed.GetValue(_nodes) ?? [];
        if (await AskingSystem.LoadAsync(parsed.GetValue(_config), cancellationToken).ConfigureAwait(false) is not { } config)
        {
            return ExitCode.Configuration;
        }

        List<string> addresses =
            [.. nodes.SelectMany(n => n.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))];
        if (addresses.Count == 0)
        {
            addresses.AddRange(NodesOf(config));
        }

        if (addresses.Count == 0)
        {
            return await ExitCode.FailAsync(
                "no node to ask. Give --nodes host:port,... or --config with raft-actors.nodes or Raft:Nodes.",
                ExitCode.Usage).ConfigureAwait(false);
        }

        // The option has checked its own values, so this one is from the file.
        if (addresses.Find(a => !OptionRules.IsAddress(a)) is { } wrong)
        {
            return await ExitCode.FailAsync(
                $"'{wrong}' is not the address of a node. It is host:port, with a port from 1 to 65535, or akka.tcp://system@host:port.",
                ExitCode.Configuration).ConfigureAwait(false);
        }

        string system = parsed.GetValue(_system)!;
        string options = OptionRules.ToReach(system, parsed.GetValue(_config));
        TimeSpan timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout));
        return await AskingSystem.AskAsync(
            config,
            OptionRules.GivenTimeout(parsed, _timeout),
            admin => ask(new AskedNodes(admin, addresses, system, timeout) { Options = options }),
            cancellationToken).ConfigureAwait(false);
    }

    private static IEnumerable<string> NodesOf(Config config) =>
        config.GetValue("raft-actors.nodes") is { } nodes && nodes.IsObject()
            ? config.GetConfig("raft-actors.nodes").AsEnumerable().OrderBy(n => n.Key, StringComparer.Ordinal).Select(n => n.Value.GetString())
            : [];
}
