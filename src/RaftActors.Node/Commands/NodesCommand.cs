using System.CommandLine;
using System.Text.Json.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors nodes drain|replace</c>: takes a node out of all streams. Every step may be repeated.</summary>
internal sealed class NodesCommand(RaftAdmin admin, string node, string system, TimeSpan timeout, uint old, string? config)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SurveyInterval = TimeSpan.FromSeconds(2);

    /// <summary>For the commands that messages recommend.</summary>
    private string Options => $"--node {node}"
        + (system == OptionRules.AnySystem ? string.Empty : $" --system {system}")
        + (config is null ? string.Empty : $" --config {config}");

    public static Command Create() => new("nodes", "Take a node, running or dead, out of all streams and catalogs.")
    {
        Create("drain", "Move a node's replicas to the other nodes, then remove it from all streams.", replaces: false),
        Create("replace", "Add a new node, which was started with Join, then drain the old one.", replaces: true),
        CreateRecover(),
    };

    private static Option<string> NodeOption()
    {
        Option<string> node = new("--node") { Description = "Any node that stays, host:port.", Required = true };
        OptionRules.MustBeAddresses(node);
        return node;
    }

    private static Command CreateRecover()
    {
        (Option<string> node, Option<string?> config, Option<string> system) =
            (NodeOption(), OptionRules.TlsConfig(), OptionRules.SystemName());
        Option<uint[]> ids = new("--id") { Description = "The id of a node that is gone for good; once for each.", Required = true };
        Option<string?> confirm = new("--confirm") { Description = "The words that it asks for. Without them it only lists the streams." };
        Option<double> timeout = OptionRules.Timeout("Seconds to wait for each answer.", 30);
        Command command = new("recover", "Force a recovery of every stream that has no quorum without these nodes. This may lose writes.")
        {
            node, ids, confirm, config, system, timeout,
        };
        command.SetAction(async (parsed, token) =>
        {
            if (await AskingSystem.LoadAsync(parsed.GetValue(config), token).ConfigureAwait(false) is not { } file)
            {
                return ExitCode.Configuration;
            }

            (string systemName, TimeSpan wait) = (parsed.GetValue(system)!, TimeSpan.FromSeconds(parsed.GetValue(timeout)));
            return await AskingSystem.AskAsync(
                file,
                admin => new NodesRecovery(admin, parsed.GetValue(node)!, systemName, wait)
                    .RunAsync([.. parsed.GetValue(ids)!.Distinct()], parsed.GetValue(confirm), token),
                token).ConfigureAwait(false);
        });
        return command;
    }

    private static Command Create(string name, string description, bool replaces)
    {
        (Option<string> node, Option<string?> config, Option<string> system) =
            (NodeOption(), OptionRules.TlsConfig(), OptionRules.SystemName());
        Option<uint> id = new("--id") { Description = "The id of the node that leaves.", Required = true };
        Option<uint> with = new("--with") { Description = "The new node's id.", Required = true };
        Option<string> address = new("--address") { Description = "Where the new node listens, host:port.", Required = true };
        Option<double> timeout = OptionRules.Timeout("Seconds to wait without progress.", 120);
        OptionRules.MustBeAddresses(address);
        Command command = new(name, description) { node, id, config, system, timeout };
        if (replaces)
        {
            command.Options.Add(with);
            command.Options.Add(address);
        }

        command.SetAction(async (parsed, token) =>
        {
            Member? successor =
                replaces ? new Member(new NodeId(parsed.GetValue(with)), MemberKind.Voter, parsed.GetValue(address)!) : null;
            if (parsed.GetValue(id) == 0 || successor?.Id.Value == 0 || successor?.Id.Value == parsed.GetValue(id))
            {
                return await FailAsync("Node ids start at 1, and a new node needs a new id.", ExitCode.Usage).ConfigureAwait(false);
            }

            if (await AskingSystem.LoadAsync(parsed.GetValue(config), token).ConfigureAwait(false) is not { } file)
            {
                return ExitCode.Configuration;
            }

            (string systemName, TimeSpan wait) = (parsed.GetValue(system)!, TimeSpan.FromSeconds(parsed.GetValue(timeout)));
            return await AskingSystem.AskAsync(
                file,
                admin => new NodesCommand(admin, parsed.GetValue(node)!, systemName, wait, parsed.GetValue(id), parsed.GetValue(config))
                    .RunAsync(successor, token),
                token).ConfigureAwait(false);
        });
        return command;
    }

    private static async Task<int> FailAsync(string problem, int code)
    {
        await Console.Error.WriteLineAsync($"raftactors: {problem}").ConfigureAwait(false);
        return code;
    }

    private static OperatorOptions.Request Change(MembershipChange change) => async (stream, wait, token) =>
        OperatorAnswerJson.Write(await stream.ChangeMembershipAsync(change, wait, token).ConfigureAwait(false));

    private async Task<int> RunAsync(Member? successor, CancellationToken token)
    {
        MemberReport[] declared = await AllStreams.ReadAsync(admin, node, system, timeout, token).ConfigureAwait(false);
        if (declared.Any(stream => stream.NodeId == old))
        {
            return await FailAsync($"{node} is node {old} itself. Give --node a node that stays.", ExitCode.Usage).ConfigureAwait(false);
        }

        MemberReport[] streams = [.. declared.Where(stream => stream.Membership.All.Contains(old))];
        CatalogAdmin catalogs = new(admin.Channel, node, system, timeout);
        (uint First, uint Last, string Name)[] ranges = await catalogs.ListAsync(token).ConfigureAwait(false);
        if (streams.Length == 0 && ranges.Length == 0)
        {
            return await FailAsync($"Node {old} is in none of the streams of {node}.", ExitCode.Failure).ConfigureAwait(false);
        }

        Outage outage = await SurveyAsync(token).ConfigureAwait(false);
        if (outage.WhyNotRemovable(old, streams.Select(s => s.StreamId).ToHashSet(), successor is not null, Options) is { } why)
        {
            return await FailAsync(why, ExitCode.Failure).ConfigureAwait(false);
        }

        int code = successor is null ? ExitCode.Ok : await ChangeAsync(streams, s => Add(s, successor), token).ConfigureAwait(false);
        foreach ((uint first, uint last, string name) in ranges)
        {
            code = code == ExitCode.Ok ? await DrainAsync(catalogs, (first, last), name, token).ConfigureAwait(false) : code;
        }

        return code == ExitCode.Ok
            ? await ChangeAsync(streams, _ => new MembershipChange.Remove(new NodeId(old)), token).ConfigureAwait(false)
            : code;
    }

    private MembershipChange.Add Add(MemberReport stream, Member successor) =>
        new(successor with { Kind = stream.Membership.KindOf(old), Group = stream.Membership.Groups?.GetValueOrDefault(old) ?? 0 });

    private Task<int> ChangeAsync(MemberReport[] streams, Func<MemberReport, MembershipChange> change, CancellationToken token) =>
        streams.Length == 0
            ? Task.FromResult(ExitCode.Ok)
            : AllStreams.ChangeEachAsync(admin, node, system, timeout, streams, stream => Change(change(stream)), token);

    private async Task<Outage> SurveyAsync(CancellationToken token) =>
        (await AllStreams.SurveyAsync(admin, node, system, timeout, token).ConfigureAwait(false)).Outage;

    private async Task<int> DrainAsync(CatalogAdmin catalogs, (uint First, uint Last) ids, string name, CancellationToken token)
    {
        TimeProvider time = admin.Channel.Time;
        long surveyedAt = time.GetTimestamp();
        (uint Remaining, long At) progress = (uint.MaxValue, time.GetTimestamp());
        while (true)
        {
            uint remaining = await catalogs.DrainAsync(ids.First, old, token).ConfigureAwait(false);
            if (remaining != progress.Remaining)
            {
                progress = (remaining, time.GetTimestamp());
                JsonObject line = new() { ["catalog"] = name, ["outcome"] = remaining == 0 ? "done" : "moving", ["remaining"] = remaining };
                await Console.Out.WriteLineAsync(line.ToJsonString()).ConfigureAwait(false);
            }

            if (remaining == 0)
            {
                return ExitCode.Ok;
            }

            bool isLate = time.GetElapsedTime(progress.At) > timeout;
            if (isLate || time.GetElapsedTime(Math.Max(progress.At, surveyedAt)) > SurveyInterval)
            {
                Outage outage = await SurveyAsync(token).ConfigureAwait(false);
                surveyedAt = time.GetTimestamp();
                if ((outage.WhyNotDrained(old, ids, Options) ?? (isLate ? WhyLate(outage) : null)) is { } why)
                {
                    string[] lines =
                    [
                        $"{remaining} replicas of catalog {name} are still on node {old}. {why}",
                        $"The drain continues as soon as it can. This command then removes node {old} from the other streams.",
                    ];
                    return await FailAsync(string.Join(Environment.NewLine, lines), ExitCode.Failure).ConfigureAwait(false);
                }
            }

            await Task.Delay(PollInterval, time, token).ConfigureAwait(false);
        }
    }

    private string WhyLate(Outage outage) => $"None has left it for {timeout.TotalSeconds:0.#} s. "
        + (outage.Down.Where(id => id != old).ToArray() is [_, ..] others
            ? $"They may be large, or wait for {Outage.Nodes(others)}, which does not answer: start it, or drain it too."
            : "They are large, or no node can take them. 'raftactors status' shows their members.");
}
