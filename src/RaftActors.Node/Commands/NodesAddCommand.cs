using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors nodes add</c>: makes new nodes voters of all streams. It may be repeated.</summary>
/// <remarks>
/// All new nodes first catch up as learners. Only then do they get their votes, so a cluster that grows from one node to three has two
/// voters, which tolerate no failure, for only a moment.
/// </remarks>
internal sealed class NodesAddCommand(TargetNode node, Member[] added)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(15);

    public static Command Create()
    {
        Option<string[]> added = new("--new")
        {
            Description = "A new node, ID=HOST:PORT, which is running with an empty data folder; once for each.",
            Required = true,
            AllowMultipleArgumentsPerToken = true,
        };
        added.Validators.Add(result =>
        {
            foreach (string text in result.Tokens.Select(token => token.Value))
            {
                OptionRules.Require(result, Parse(text) is not null, $"--new: '{text}' is not ID=HOST:PORT, such as 2=host2:4001.");
            }

            Member[] members = [.. result.Tokens.Select(token => Parse(token.Value)).OfType<Member>()];
            bool areDistinct = members.DistinctBy(m => m.Id).DistinctBy(m => m.Address).Count() == members.Length;
            OptionRules.Require(result, areDistinct, "--new: each node needs an ID and an address of its own.");
        });
        Option<double> timeout = OptionRules.Timeout("Seconds to wait for a node to start, and to copy one stream.", 600);
        Command command = new("add", "Add nodes as voters, such as the second and third. Clients keep working.") { added };
        return new TargetOptions("Any node of the cluster, host:port.", timeout).On(command, (parsed, target, token) =>
        {
            NodesAddCommand add = new(target, [.. parsed.GetValue(added)!.Select(Parse).OfType<Member>()]);
            return AllStreams.RepeatAsync(target, () => add.RunAsync(token), token);
        });
    }

    private static Member? Parse(string text) =>
        text.Split('=', 2, StringSplitOptions.TrimEntries) is [var id, var address] && OptionRules.IsAddress(address)
        && uint.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number > 0
            ? new Member(new NodeId(number), MemberKind.Voter, address)
            : null;

    private async Task<int> RunAsync(CancellationToken token)
    {
        MemberReport[] streams = await AllStreams.ReadAsync(node, token).ConfigureAwait(false);
        foreach (Member member in added)
        {
            if (await WhyUnfitAsync(member, streams, token).ConfigureAwait(false) is { } why)
            {
                return await ExitCode.FailAsync($"{why} Nothing was changed.", ExitCode.Failure).ConfigureAwait(false);
            }
        }

        foreach (MemberKind kind in (MemberKind[])[MemberKind.Learner, MemberKind.Voter])
        {
            foreach (Member member in added)
            {
                if (await ChangeAsync(member with { Kind = kind }, streams, token).ConfigureAwait(false) is not ExitCode.Ok and int code)
                {
                    return code;
                }
            }
        }

        await Console.Error.WriteLineAsync("Done. List all nodes in the settings of each, for its next start.").ConfigureAwait(false);
        return ExitCode.Ok;
    }

    private async Task<int> ChangeAsync(Member member, MemberReport[] streams, CancellationToken token)
    {
        // A repeated command must not take a vote away.
        bool isLearner = member.Kind == MemberKind.Learner;
        MemberReport[] lacking =
            [.. streams.Where(s => (isLearner ? s.Membership.All : s.Membership.Voters ?? []).All(id => id != member.Id.Value))];
        if (lacking.Length == 0)
        {
            return ExitCode.Ok;
        }

        await Console.Error.WriteLineAsync($"Node {member.Id} {(isLearner ? "gets the data" : "gets its vote")}.").ConfigureAwait(false);
        OperatorOptions.Request add = MembersCommand.Change(new MembershipChange.Add(member));
        int code = await AllStreams.ChangeEachAsync(node, lacking, _ => add, token).ConfigureAwait(false);
        return code == ExitCode.Ok && isLearner ? await AwaitCatchUpAsync(member, lacking, token).ConfigureAwait(false) : code;
    }

    /// <summary>Waits until the learner has applied all that was committed when the command began.</summary>
    private async Task<int> AwaitCatchUpAsync(Member learner, MemberReport[] streams, CancellationToken token)
    {
        MemberReport[] last = await PollAsync(learner, own => FirstBehind(own) is null, token).ConfigureAwait(false);
        return FirstBehind(last) is not { } behind
            ? ExitCode.Ok
            : await ExitCode.FailAsync(
                $"Node {learner.Id} has not caught up with stream {behind.Name}, and has no vote yet. 'raftactors status' says why. "
                + "Repeat this command to continue.",
                ExitCode.Failure).ConfigureAwait(false);

        MemberReport? FirstBehind(MemberReport[] own) =>
            Array.Find(streams, s => !own.Any(o => o.StreamId == s.StreamId && o.Applied >= s.Commit));
    }

    /// <summary>
    /// Null if the node at the member's address has its ID, and no data of another cluster. It waits for one that is starting.
    /// </summary>
    private async Task<string?> WhyUnfitAsync(Member member, MemberReport[] streams, CancellationToken token)
    {
        MemberReport[] own = await PollAsync(member, static reports => reports.Length > 0, token).ConfigureAwait(false);
        if (own.Length == 0)
        {
            return $"{member.Address} runs no stream.";
        }

        if (own[0].NodeId != member.Id.Value)
        {
            return $"{member.Address} is node {own[0].NodeId}, not node {member.Id}. Correct its NodeId, or this command.";
        }

        if (ClusterIdentities.IsForeign(ClusterIdentities.Of(streams), ClusterIdentities.Of(own)) is true)
        {
            return $"{member.Address} has founded a cluster of its own. "
                + "Stop it, empty its data folder, and list all nodes in its settings.";
        }

        // Otherwise the node that has this ID would be reached at the new address, or count as having lost its disk.
        bool isTaken = streams.Any(s => s.Membership.Voters?.Contains(member.Id.Value) == true) && !own.Any(o => o.HasIdentity);
        return isTaken ? $"The cluster already has a node {member.Id}, and {member.Address} lacks its data. Choose a new ID." : null;
    }

    /// <summary>The first reports of the member that meet the condition, or the last ones before the timeout.</summary>
    private async Task<MemberReport[]> PollAsync(Member member, Func<MemberReport[], bool> condition, CancellationToken token)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            MemberReport[] reports = MemberReport.ReadAll(await node.Admin
                .GetStatusAsync(member.Address, node.System, node.Admin.Channel.Extend(StatusTimeout), token).ConfigureAwait(false));
            if (condition(reports) || Stopwatch.GetElapsedTime(began) > node.Timeout)
            {
                return reports;
            }

            await Task.Delay(PollInterval, token).ConfigureAwait(false);
        }
    }
}
