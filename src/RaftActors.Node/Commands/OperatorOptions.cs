using System.CommandLine;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary>What the commands that change something have in common: whom to ask, about which stream, how long to wait, and what the exit code says.</summary>
internal sealed class OperatorOptions
{
    private readonly Option<string> _node;
    private readonly Option<string> _stream = StreamOption.Create();
    private readonly Option<string?> _config = OptionRules.TlsConfig();
    private readonly Option<string> _system = OptionRules.SystemName();
    private readonly Option<double> _timeout;
    private Option<bool>? _all;

    public OperatorOptions(double defaultTimeout, string node = "Any node of the stream, host:port. A follower relays to the leader.")
    {
        _timeout = OptionRules.Timeout("Seconds to wait for the outcome.", defaultTimeout);
        _node = new Option<string>("--node") { Description = node, Required = true };
        OptionRules.MustBeAddresses(_node);
    }

    /// <summary>Asks the stream on the node that was named, and writes the answer as JSON.</summary>
    public delegate Task<string> Request(IStreamOperator stream, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Offers <c>--all-streams</c> in place of <c>--stream</c>.</summary>
    public OperatorOptions OrAllStreams()
    {
        _all = new Option<bool>("--all-streams") { Description = "Every stream of --node that no catalog places; one line each." };
        _stream.Required = false;
        return this;
    }

    /// <summary>Gives the command these options too, and lets it ask. Prints the JSON answer; the exit code is 0 when it was done, 1 when it was refused or the outcome is unknown, 7 when the node did not answer.</summary>
    public Command On(Command command, Func<ParseResult, Request> request)
    {
        foreach (Option option in (Option[])[_node, _stream, _config, _system, _timeout])
        {
            command.Options.Add(option);
        }

        if (_all is { } all)
        {
            command.Options.Add(all);
            command.Validators.Add(result =>
            {
                if (result.GetValue(all) == (result.GetResult(_stream) is not null))
                {
                    result.AddError("Give either --stream or --all-streams.");
                }
            });
        }

        command.SetAction((parsed, token) => RunAsync(parsed, request(parsed), token));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, Request request, CancellationToken cancellationToken)
    {
        if (await AskingSystem.LoadAsync(parsed.GetValue(_config), cancellationToken).ConfigureAwait(false) is not { } config)
        {
            return ExitCode.Configuration;
        }

        string name = parsed.GetValue(_system)!;
        TimeSpan timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout));
        return await AskingSystem.AskAsync(config, AskAsync, cancellationToken).ConfigureAwait(false);

        async Task<int> AskAsync(RaftAdmin admin)
        {
            string node = parsed.GetValue(_node)!;
            if (_all is not null && parsed.GetValue(_all))
            {
                return await AllStreams.RunAsync(admin, node, name, timeout, request, cancellationToken).ConfigureAwait(false);
            }

            StreamId id = await StreamOption.ResolveAsync(parsed.GetValue(_stream)!, admin, node, name, timeout, cancellationToken)
                .ConfigureAwait(false);
            IStreamOperator stream = admin.OperatorAt(node, name, id, timeout);
            return await AskingSystem.PrintAsync(await request(stream, timeout, cancellationToken).ConfigureAwait(false)).ConfigureAwait(
                false);
        }
    }
}
