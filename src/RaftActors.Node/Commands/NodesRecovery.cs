using RaftActors.Internal.Diagnostics;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors nodes recover</c>: forces the recovery of every stream that has lost its quorum with some nodes.</summary>
internal sealed class NodesRecovery(TargetNode node)
{
    private const int MaxParallel = 8;

    public async Task<int> RunAsync(uint[] gone, string? confirmation, CancellationToken token)
    {
        // This waits for a node that is starting, whose other streams the survey would miss.
        await AllStreams.ReadAsync(node, token).ConfigureAwait(false);
        (Outage outage, IReadOnlyDictionary<uint, string> addresses) =
            await node.SurveyAsync(node.Admin.Channel.MinWait, token).ConfigureAwait(false);

        // The streams that have started after an earlier round are part of what was confirmed, and may no longer know those nodes.
        if (!node.HasRecovered && gone.Except(outage.Down).ToArray() is [_, ..] wrong)
        {
            string problem = $"{Outage.Nodes(wrong)}: running, or not known to {node}. Nothing was changed.";
            return await ExitCode.FailAsync(problem, ExitCode.Failure).ConfigureAwait(false);
        }

        MemberReport[] streams = outage.Recoverable(gone);
        string[] remaining = outage.WhyNotRecoverable(gone);
        List<string> lines =
        [
            .. streams.Select(s => $"{TerminalText.Short(s.Name)} continues on {Outage.Nodes(outage.SurvivorsOf(s))}"),
            .. remaining,
        ];
        if (node.LeftOut is [_, ..] later && streams.Length > 0)
        {
            lines.Add($"The same follows for {string.Join(", ", later)}, which the start-up code of {node} has yet to start.");
        }

        string words = $"lose data in {streams.Length} stream{(streams.Length == 1 ? string.Empty : "s")}";
        lines.Add(streams.Length == 0
            ? remaining.Length == 0 ? "There is nothing to recover." : "Nothing was changed."
            : $"Every acknowledged write that the survivors lack IS LOST. These streams fence {Outage.Nodes(gone)} permanently.");
        bool isUnconfirmed = streams.Length > 0 && confirmation != words && !node.HasRecovered;
        if (isUnconfirmed)
        {
            lines.Add($"Nothing was changed. To continue: --confirm \"{words}\"");
        }

        await Console.Error.WriteLineAsync(string.Join(Environment.NewLine, lines)).ConfigureAwait(false);
        if (isUnconfirmed)
        {
            return ExitCode.Usage;
        }

        node.HasRecovered |= streams.Length > 0;
        int code = remaining.Length == 0 ? ExitCode.Ok : ExitCode.Failure;
        ParallelOptions options = new() { MaxDegreeOfParallelism = MaxParallel, CancellationToken = token };
        await Parallel.ForEachAsync(streams, options, async (stream, cancel) =>
        {
            Dictionary<NodeId, string> survivors = outage.SurvivorsOf(stream).ToDictionary(id => new NodeId(id), id => addresses[id]);
            string answer = OperatorAnswerJson.Write(await RecoverAsync(stream, survivors, cancel).ConfigureAwait(false));
            if (await AllStreams.PrintAsync(stream, answer).ConfigureAwait(false) != ExitCode.Ok)
            {
                code = ExitCode.Failure;
            }
        }).ConfigureAwait(false);
        return code;
    }

    private async Task<RecoveryAnswer> RecoverAsync(MemberReport stream, Dictionary<NodeId, string> survivors, CancellationToken token)
    {
        try
        {
            return await node.Admin.RecoverAsync(
                survivors, node.System, new StreamId(stream.StreamId), node.Timeout, cancellationToken: token).ConfigureAwait(false);
        }
        catch (NodeUnreachableException e)
        {
            return new RecoveryOutcomeUnknown(e.Message);
        }
    }
}
