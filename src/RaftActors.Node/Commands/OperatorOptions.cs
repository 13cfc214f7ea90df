using System.CommandLine;
using RaftActors.Internal.Diagnostics;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary>What the commands that change something have in common: whom to ask, about which stream, how long to wait, and what the exit code says.</summary>
internal sealed class OperatorOptions(
    double defaultTimeout, string nodeDescription = "Any node of the stream, host:port. A follower relays to the leader.")
{
    private readonly TargetOptions _target = new(nodeDescription, OptionRules.Timeout("Seconds to wait for the outcome.", defaultTimeout));
    private readonly Option<string> _stream = StreamOption.Create();
    private Option<bool>? _all;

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
        command.Options.Add(_stream);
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

        return _target.On(command, (parsed, node, token) => RunAsync(parsed, node, request(parsed), token));
    }

    private async Task<int> RunAsync(ParseResult parsed, TargetNode node, Request request, CancellationToken token)
    {
        if (_all is not null && parsed.GetValue(_all))
        {
            return await AllStreams.RepeatAsync(node, ChangeAllAsync, token).ConfigureAwait(false);
        }

        StreamId id = await StreamOption.ResolveAsync(parsed.GetValue(_stream)!, node.Admin, node.Address, node.System, node.Timeout, token)
            .ConfigureAwait(false);
        IStreamOperator stream = node.Admin.OperatorAt(node.Address, node.System, id, node.Timeout);
        return await AskingSystem.PrintAsync(await request(stream, node.Timeout, token).ConfigureAwait(false)).ConfigureAwait(false);

        async Task<int> ChangeAllAsync()
        {
            MemberReport[] streams = await AllStreams.ReadAsync(node, token).ConfigureAwait(false);
            return await AllStreams.ChangeEachAsync(node, streams, _ => request, token).ConfigureAwait(false);
        }
    }
}
