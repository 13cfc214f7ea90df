using System.CommandLine;
using System.Diagnostics;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors nodes drain|replace</c>: takes a node out of all streams. Every step may be repeated.</summary>
internal sealed class NodesCommand(TargetNode node, uint old)
{
    private const string AnyThatStays = "Any node that stays, host:port.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SurveyInterval = TimeSpan.FromSeconds(2);

    public static Command Create() => new("nodes", "Add nodes to all streams and catalogs, or take one out, running or dead.")
    {
        NodesAddCommand.Create(),
        Create("drain", "Move a node's replicas to the other nodes, then remove it from all streams.", replaces: false),
        Create("replace", "Add a new node, which was started with Join, then drain the old one.", replaces: true),
        CreateRecover(),
    };

    private static Command CreateRecover()
    {
        Option<uint[]> ids = new("--id") { Description = "The id of a node that is gone for good; once for each.", Required = true };
        Option<string?> confirm = new("--confirm") { Description = "The words that it asks for. Without them it only lists the streams." };
        Option<double> timeout = OptionRules.Timeout("Seconds to wait for each answer.", 30);
        Command command = new("recover", "Force a recovery of every stream that has no quorum without these nodes. This may lose writes.")
        {
            ids, confirm,
        };
        return new TargetOptions(AnyThatStays, timeout).On(command, (parsed, target, token) =>
            new NodesRecovery(target, [.. parsed.GetValue(ids)!.Distinct()], parsed.GetValue(confirm)).RunAsync(token));
    }

    private static Command Create(string name, string description, bool replaces)
    {
        Option<uint> id = new("--id") { Description = "The id of the node that leaves.", Required = true };
        Option<uint> with = new("--with") { Description = "The new node's id.", Required = true };
        Option<string> address = new("--address") { Description = "Where the new node listens, host:port.", Required = true };
        Option<double> timeout = OptionRules.Timeout("Seconds to wait without progress.", 120);
        OptionRules.MustBeAddresses(address);
        Command command = new(name, description) { id };
        if (replaces)
        {
            command.Options.Add(with);
            command.Options.Add(address);
        }

        return new TargetOptions(AnyThatStays, timeout).On(command, async (parsed, target, token) =>
        {
            Member? successor =
                replaces ? new Member(new NodeId(parsed.GetValue(with)), MemberKind.Voter, parsed.GetValue(address)!) : null;
            if (parsed.GetValue(id) == 0 || successor?.Id.Value == 0 || successor?.Id.Value == parsed.GetValue(id))
            {
                return await ExitCode.FailAsync("Node ids start at 1, and a new node needs a new id.", ExitCode.Usage)
                    .ConfigureAwait(false);
            }

            NodesCommand nodes = new(target, parsed.GetValue(id));
            return await AllStreams.RepeatAsync(target, () => nodes.RunAsync(successor, token), token).ConfigureAwait(false);
        });
    }

    private async Task<int> RunAsync(Member? successor, CancellationToken token)
    {
        MemberReport[] declared = await AllStreams.ReadAsync(node, token).ConfigureAwait(false);
        if (declared.Any(stream => stream.NodeId == old))
        {
            return await ExitCode.FailAsync($"{node} is node {old} itself. Give --node a node that stays.", ExitCode.Usage)
                .ConfigureAwait(false);
        }

        // A member that is offline, for example with a full disk, reports the configured members, which may already lack the old node.
        if (declared.FirstOrDefault(s => s is { LastIndex: 0, KnownHealth: StreamHealth.Failed or StreamHealth.Stopped }) is { } unknown)
        {
            string problem = $"{node} does not know the members of stream {unknown.Stream ?? $"{unknown.StreamId}"}, which is offline "
                + $"there ({unknown.Failure ?? "stopped"}).";
            return await ExitCode.FailAsync($"{problem} Nothing was changed. Repair that, or give --node another.", ExitCode.Failure)
                .ConfigureAwait(false);
        }

        NodeReplacement? replacement = successor is null ? null : new(node, old, successor);
        MemberReport[] streams = [.. declared.Where(s => s.Membership.All.Contains(old) || replacement?.MayBeUnfinished(s) == true)];
        CatalogKey[] catalogs = await node.ListCatalogsAsync(token).ConfigureAwait(false);
        if (streams.Length == 0 && catalogs.Length == 0)
        {
            return await ExitCode.FailAsync($"Node {old} is in none of the streams of {node}.", ExitCode.Failure).ConfigureAwait(false);
        }

        (Outage outage, _) = await node.SurveyAsync(TimeSpan.Zero, token).ConfigureAwait(false);
        if (outage.WhyNotRemovable(old, streams.Select(s => s.StreamId).ToHashSet(), successor is not null, node.Options) is { } why)
        {
            return await ExitCode.FailAsync(why, ExitCode.Failure).ConfigureAwait(false);
        }

        int code = replacement is null ? ExitCode.Ok : await replacement.AddSuccessorAsync(streams, token).ConfigureAwait(false);
        foreach (CatalogKey catalog in catalogs)
        {
            code = code == ExitCode.Ok ? await DrainAsync(catalog, token).ConfigureAwait(false) : code;
        }

        OperatorOptions.Request remove = MembersCommand.Change(new MembershipChange.Remove(new NodeId(old)));
        return code == ExitCode.Ok && streams.Length > 0
            ? await AllStreams.ChangeEachAsync(node, streams, _ => remove, token).ConfigureAwait(false)
            : code;
    }

    private async Task<int> DrainAsync(CatalogKey catalog, CancellationToken token)
    {
        long surveyedAt = Stopwatch.GetTimestamp();
        (uint Remaining, long At) progress = (uint.MaxValue, Stopwatch.GetTimestamp());
        while (true)
        {
            uint remaining = await node.DrainAsync(catalog, old, token).ConfigureAwait(false);
            if (remaining != progress.Remaining)
            {
                progress = (remaining, Stopwatch.GetTimestamp());
                string line = OperatorJson.Write(new { Catalog = catalog.Name, Outcome = remaining == 0 ? "done" : "moving", remaining });
                await Console.Out.WriteLineAsync(line).ConfigureAwait(false);
            }

            if (remaining == 0)
            {
                return ExitCode.Ok;
            }

            bool isLate = Stopwatch.GetElapsedTime(progress.At) > node.Timeout;
            if (isLate || Stopwatch.GetElapsedTime(Math.Max(progress.At, surveyedAt)) > SurveyInterval)
            {
                (Outage outage, _) = await node.SurveyAsync(TimeSpan.Zero, token).ConfigureAwait(false);
                surveyedAt = Stopwatch.GetTimestamp();
                if ((outage.WhyNotDrained(old, (catalog.First, catalog.Last), node.Options)
                    ?? (isLate ? WhyLate(outage) : null)) is { } why)
                {
                    string[] lines =
                    [
                        $"{remaining} replicas of catalog {catalog.Name} are still on node {old}. {why}",
                        $"The drain continues as soon as it can. This command then removes node {old} from the other streams.",
                    ];
                    return await ExitCode.FailAsync(string.Join(Environment.NewLine, lines), ExitCode.Failure).ConfigureAwait(false);
                }
            }

            await Task.Delay(PollInterval, token).ConfigureAwait(false);
        }
    }

    private string WhyLate(Outage outage) => $"None has left it for {node.Timeout.TotalSeconds:0.#} s. "
        + (outage.Down.Where(id => id != old).ToArray() is [_, ..] others
            ? $"They may be large, or wait for {Outage.Nodes(others)}, which does not answer: start it, or drain it too."
            : "They are large, or no node can take them. 'raftactors status' shows their members. A stream that has stopped or hangs at "
                + "an entry completes its move after 'raftactors skip'.");
}
