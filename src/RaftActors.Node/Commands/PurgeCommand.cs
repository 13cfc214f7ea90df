using System.CommandLine;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Purge;
using Step = RaftActors.Internal.Operations.Purge.NodePurge.Step;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors purge</c>: removes what the streams have deleted from the files of all nodes, one node after the other.</summary>
internal sealed class PurgeCommand(TargetNode target, string? stream, CancellationToken cancellation)
{
    private const string Words = "purge deleted data";

    private const string NotCovered = "Not covered: existing backups, and the results that open sessions store.";

    private readonly string _run = Guid.NewGuid().ToString("N");
    private readonly Dictionary<uint, string> _failures = [];
    private readonly Dictionary<(uint Node, Step Step), PurgeReport> _reports = [];
    private SortedDictionary<uint, string> _addresses = [];

    public static Command Create()
    {
        Option<string> stream = StreamOption.Create(required: false, "Only this stream, by its name or id. By default, all of them.");
        Option<string?> confirm = new("--confirm") { Description = $"The words '{Words}'. Without them it only shows what would remain." };
        Command command = new("purge", "Remove deleted data from the files of all nodes: stores, snapshots and logs.") { stream, confirm };
        return new TargetOptions("Any node of the cluster, host:port.", OptionRules.Timeout("Seconds to wait for each answer.", 30)).On(
            command,
            (parsed, node, token) => new PurgeCommand(node, parsed.GetValue(stream), token).RunAsync(parsed.GetValue(confirm) == Words));
    }

    private async Task<int> RunAsync(bool isConfirmed)
    {
        AdminReply nodes = await target.SendAsync($"{PurgeRequests.Verb} {PurgeRequests.Nodes}", cancellation).ConfigureAwait(false);
        if (!nodes.Accepted)
        {
            return await ExitCode.FailAsync($"{target} cannot purge: {WhyRefused(nodes)}", ExitCode.Failure).ConfigureAwait(false);
        }

        _addresses = new(NodeDirectory.ReadReply(nodes));
        await TakeAsync(isConfirmed ? Step.Prepare : Step.Preview).ConfigureAwait(false);
        if (stream is not null && _failures.Count == 0 && _reports.Values.All(report => report.Streams == 0))
        {
            return await ExitCode.FailAsync(
                $"no node runs a stream '{TerminalText.Short(stream)}'. To purge a deleted stream of a catalog, name the catalog.",
                ExitCode.Failure).ConfigureAwait(false);
        }

        if (isConfirmed)
        {
            await TakeAsync(Step.Purge).ConfigureAwait(false);

            // A catalog may have moved a replica from a node that was not purged yet to one that was.
            await TakeAsync(Step.Purge).ConfigureAwait(false);
        }

        return await ShowAsync(isConfirmed).ConfigureAwait(false);
    }

    private static string WhyRefused(AdminReply reply) => TerminalText.Short(string.Join(' ', reply.Lines).TrimEnd('.'));

    /// <summary>Only the purge itself loads a node's disk, so the other steps run on all nodes at once.</summary>
    private async Task TakeAsync(Step step)
    {
        uint[] nodes = [.. _addresses.Keys.Except(_failures.Keys)];
        foreach (uint[] together in nodes.Chunk(step == Step.Purge ? 1 : Math.Max(1, nodes.Length)))
        {
            foreach ((uint node, AdminReply reply) in together.Zip(await Task.WhenAll(together.Select(AwaitAsync)).ConfigureAwait(false)))
            {
                if (reply.Accepted)
                {
                    _reports[(node, step)] = OperatorJson.Read<PurgeReport>(reply.Lines[0]);
                }
                else
                {
                    _failures[node] = WhyRefused(reply);
                }
            }
        }

        Task<AdminReply> AwaitAsync(uint node)
        {
            int polls = 0;
            return LongRequest.PollAsync(() => target.SendAsync(PurgeRequests.Request(node, _run, step, stream), cancellation), NoteAsync);

            async ValueTask<bool> NoteAsync(AdminReply reply)
            {
                PurgeReport progress = OperatorJson.Read<PurgeReport>(reply.Lines[0]);
                if (progress.IsRunning && ++polls % 2 == 0)
                {
                    string activity = step == Step.Purge ? "purged" : "checked";
                    string line = $"[{polls} s] node {node} has {activity} {progress.Done} of {progress.Streams} streams";
                    await Console.Error.WriteLineAsync(line).ConfigureAwait(false);
                }

                return !progress.IsRunning;
            }
        }
    }

    private async Task<int> ShowAsync(bool isConfirmed)
    {
        HashSet<uint> members = [.. _reports.Values.SelectMany(report => report.Members)];
        foreach (uint unknown in members.Where(member => _addresses.TryAdd(member, "an unknown address")))
        {
            _failures[unknown] = $"{target} does not know it. Run the command through a node that shares a stream with it";
        }

        List<(uint Node, PurgeReport.Finding Found)> all = [];
        foreach ((uint node, string address) in _addresses)
        {
            PurgeReport[] reports = [.. _reports.Where(r => r.Key.Node == node).OrderBy(r => r.Key.Step).Select(r => r.Value)];
            List<PurgeReport.Finding> found = [.. reports.SelectMany(report => report.Findings)];
            if (reports.Sum(report => report.MoreFindings) is > 0 and var more)
            {
                bool areHarmless = reports.All(report => report.MoreFindings == 0 || report.Findings[^1].IsOutOfReach);
                found.Add(new($"{more} more places", "name one with --stream") { IsOutOfReach = areHarmless });
            }

            if (_failures.TryGetValue(node, out string? failure))
            {
                // The configuration of a running node still lists the nodes that were removed since its start.
                bool hasLeft = members.Count > 0 && !members.Contains(node) && reports is [];
                found.Add(new($"all files at {address}", hasLeft ? $"it is no member, so wipe its disk if it has left; {failure}" : failure)
                {
                    IsOutOfReach = hasLeft,
                });
            }

            all.AddRange(found.Select(one => (node, one)));
            await Console.Out.WriteLineAsync(OperatorJson.Write(new
            {
                Outcome = failure is not null ? "missing" : !isConfirmed ? "unconfirmed"
                    : found.TrueForAll(one => one.IsOutOfReach) ? "done" : "incomplete",
                NodeId = node,
                Address = address,
                Streams = reports is [.., var last] ? last.Streams : (int?)null,
                Remains = found,
            })).ConfigureAwait(false);
        }

        bool isComplete = all.TrueForAll(one => one.Found.IsOutOfReach);
        IEnumerable<string> lines =
            from same in all.GroupBy(one => one.Found, one => one.Node)
            select TerminalText.Clean($"  node {string.Join(", ", same)}, {same.Key.Place}: {same.Key.Reason}.");
        string[] summary =
        [
            .. all.Count == 0 ? [] : lines.Prepend(isConfirmed ? "Deleted data may remain in:" : "Deleted data would remain in:"),
            NotCovered,
            !isConfirmed ? $"""
                A purge drops the log and the events so far, except for named readers. Subscriptions that are behind have to reload.
                Nothing was changed. To purge, add: --confirm "{Words}"
                """
            : isComplete ? $"Purged {_addresses.Count - _failures.Count} nodes."
            : "The purge is incomplete. Remove the causes and run the command again.",
        ];
        await Console.Error.WriteLineAsync(string.Join(Environment.NewLine, summary)).ConfigureAwait(false);
        return isConfirmed && isComplete ? ExitCode.Ok : ExitCode.Failure;
    }
}
