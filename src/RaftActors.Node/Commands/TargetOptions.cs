using System.CommandLine;

namespace RaftActors.Node.Commands;

/// <summary>The options of a command that asks one node: which, how to connect, and how long to wait.</summary>
internal sealed class TargetOptions(string nodeDescription, Option<double> timeout)
{
    private readonly Option<string> _node = new("--node") { Description = nodeDescription, Required = true };
    private readonly Option<string?> _config = OptionRules.TlsConfig();
    private readonly Option<string> _system = OptionRules.SystemName();

    /// <summary>Gives the command these options too, and an action that returns the exit code.</summary>
    public Command On(Command command, Func<ParseResult, TargetNode, CancellationToken, Task<int>> ask)
    {
        OptionRules.MustBeAddresses(_node);
        command.Options.Insert(0, _node);
        command.Add(_config);
        command.Add(_system);
        command.Add(timeout);
        command.SetAction(async (parsed, token) =>
            await AskingSystem.LoadAsync(parsed.GetValue(_config), token).ConfigureAwait(false) is { } config
                ? await AskingSystem.AskAsync(
                    config, OptionRules.GivenTimeout(parsed, timeout), admin => ask(parsed, TargetOf(parsed, admin), token), token)
                    .ConfigureAwait(false)
                : ExitCode.Configuration);
        return command;
    }

    private TargetNode TargetOf(ParseResult parsed, RaftAdmin admin)
    {
        TimeSpan wait = TimeSpan.FromSeconds(parsed.GetValue(timeout));
        return new(admin, parsed.GetValue(_node)!, parsed.GetValue(_system)!, wait, parsed.GetValue(_config));
    }
}
