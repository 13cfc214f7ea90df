using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors nodes recover</c>: forces the recovery of every stream that has lost its quorum with some nodes.</summary>
/// <remarks>
/// A node that has restarted without a quorum starts some streams only when others serve: a catalog's tenants, and all that follow the
/// start-up code of the application. So it goes in rounds, and one confirmation covers them all.
/// </remarks>
internal sealed class NodesRecovery(TargetNode node, uint[] gone, string? confirmation)
{
    private const int MaxParallel = 8;

    /// <summary>How long a catalog that has been recovered may take to start its next tenant.</summary>
    private static readonly TimeSpan TenantStart = TimeSpan.FromSeconds(5);

    private bool _hasRecovered;
    private bool _awaitsTenants;
    private bool _leavesStreams;

    public async Task<int> RunAsync(CancellationToken token)
    {
        int code = await AllStreams.RepeatAsync(node, () => RunRoundAsync(token), token).ConfigureAwait(false);
        while (_awaitsTenants && code == ExitCode.Ok)
        {
            await Task.Delay(TenantStart, token).ConfigureAwait(false);
            code = await RunRoundAsync(token).ConfigureAwait(false);
        }

        return code == ExitCode.Ok && _leavesStreams ? ExitCode.Failure : code;
    }

    private async Task<int> RunRoundAsync(CancellationToken token)
    {
        // This waits for a node that is starting, whose other streams the survey would miss.
        await AllStreams.ReadAsync(node, token).ConfigureAwait(false);
        (Outage outage, IReadOnlyDictionary<uint, string> addresses) =
            await node.SurveyAsync(node.Admin.Channel.MinWait, token).ConfigureAwait(false);

        string result = _hasRecovered ? "Nothing more was changed." : "Nothing was changed.";

        // The streams that are left after a round may no longer know all those nodes.
        if (gone.Except(outage.Down).Where(id => !_hasRecovered || addresses.ContainsKey(id)).ToArray() is [_, ..] wrong)
        {
            string problem = $"{Outage.Nodes(wrong)}: running, or not known to {node}. {result}";
            return await ExitCode.FailAsync(problem, ExitCode.Failure).ConfigureAwait(false);
        }

        if (outage.WhyNotGone(gone) is { } running)
        {
            string problem = $"{running} If something else listens at the node's address, stop that first. {result}";
            return await ExitCode.FailAsync(problem, ExitCode.Failure).ConfigureAwait(false);
        }

        MemberReport[] streams = outage.Recoverable(gone);
        string[] remaining = outage.WhyNotRecoverable(gone);
        CatalogKey[] catalogs = await node.ListCatalogsAsync(token).ConfigureAwait(false);
        string[] recoveredCatalogs = [.. catalogs.Select(catalog => catalog.Name).Intersect(streams.Select(stream => stream.Name))];
        string words = $"lose data in {streams.Length} stream{(streams.Length == 1 ? string.Empty : "s")}";
        bool isUnconfirmed = streams.Length > 0 && confirmation != words && !_hasRecovered;
        string[] lines =
        [
            .. streams.Select(s => $"{TerminalText.Short(s.Name)} continues on {Outage.Nodes(outage.SurvivorsOf(s))}"),
            .. remaining,
            .. _hasRecovered ? [] : Warnings(streams.Length > 0, remaining.Length > 0, recoveredCatalogs),
            .. isUnconfirmed ? [$"Nothing was changed. To continue: --confirm \"{words}\""] : (string[])[],
        ];
        Array.ForEach(lines, Console.Error.WriteLine);
        if (isUnconfirmed)
        {
            return ExitCode.Usage;
        }

        _hasRecovered |= streams.Length > 0;
        _awaitsTenants = recoveredCatalogs.Length > 0 || (_awaitsTenants && streams.Length > 0);
        _leavesStreams = remaining.Length > 0;
        return await RecoverAsync(streams, outage, addresses, token).ConfigureAwait(false) ? ExitCode.Ok : ExitCode.Failure;
    }

    private string[] Warnings(bool recoversAny, bool leavesAny, string[] catalogs)
    {
        if (!recoversAny)
        {
            return [leavesAny ? "Nothing was changed." : "There is nothing to recover."];
        }

        string[] later = [.. node.LeftOut, .. catalogs.Select(static name => $"the other streams of {name}")];
        string loss = $"Every acknowledged write that the survivors lack IS LOST. These streams fence {Outage.Nodes(gone)} permanently.";
        return later is [] ? [loss] : [$"The same follows for what the node starts after that: {string.Join(", ", later)}.", loss];
    }

    /// <summary>Prints a line for each stream. False if one has failed.</summary>
    private async Task<bool> RecoverAsync(
        MemberReport[] streams, Outage outage, IReadOnlyDictionary<uint, string> addresses, CancellationToken token)
    {
        bool isDone = true;
        ParallelOptions options = new() { MaxDegreeOfParallelism = MaxParallel, CancellationToken = token };
        await Parallel.ForEachAsync(streams, options, async (stream, cancel) =>
        {
            Dictionary<NodeId, string> survivors = outage.SurvivorsOf(stream).ToDictionary(id => new NodeId(id), id => addresses[id]);
            string answer = OperatorAnswerJson.Write(await RecoverAsync(stream, survivors, cancel).ConfigureAwait(false));
            if (await AllStreams.PrintAsync(stream, answer).ConfigureAwait(false) != ExitCode.Ok)
            {
                isDone = false;
            }
        }).ConfigureAwait(false);
        return isDone;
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
