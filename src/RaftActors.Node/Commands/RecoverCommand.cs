using System.CommandLine;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors recover</c>: go on without a majority. Shows first what may be lost, and does nothing before that is confirmed in words.</summary>
internal static class RecoverCommand
{
    public static Command Create()
    {
        Option<string[]> survivors = new("--survivor")
        {
            Description = "A surviving member, ID=HOST:PORT; once for each. Members that are not named are fenced permanently.",
            Required = true,
            AllowMultipleArgumentsPerToken = true,
        };
        Option<string> stream = StreamOption.Create();
        Option<uint?> on = new("--on") { Description = "The survivor to force it on; by default the most up-to-date one." };
        Option<bool> shorter = new("--take-shorter-log") { Description = "Continue although another survivor has a longer log. Its extra entries are lost." };
        Option<string?> confirm = new("--confirm") { Description = "The words that the command asks for. Without them it only shows what it would do." };
        Option<string?> config = OptionRules.TlsConfig();
        Option<string> system = OptionRules.SystemName();
        Option<double> timeout = OptionRules.Timeout("Seconds to wait for each answer.", 10);
        Command command = new("recover", "Force a recovery after a majority is permanently lost. This may lose acknowledged writes.")
        {
            survivors, stream, on, shorter, confirm, config, system, timeout,
        };
        command.SetAction(async (parsed, token) =>
        {
            Dictionary<NodeId, string> named = [];
            foreach (string word in parsed.GetValue(survivors)!)
            {
                if (word.Split('=', 2) is not [var id, var address] || !OptionRules.IsAddress(address)
                    || !MembershipWords.TryNode(id, out NodeId node) || !named.TryAdd(node, address))
                {
                    return await ExitCode.FailAsync($"--survivor: '{word}' is not ID=HOST:PORT, or appears twice", ExitCode.Usage)
                        .ConfigureAwait(false);
                }
            }

            if (await AskingSystem.LoadAsync(parsed.GetValue(config), token).ConfigureAwait(false) is not { } settings)
            {
                return ExitCode.Configuration;
            }

            NodeId? target = parsed.GetValue(on) is { } number ? new NodeId(number) : null;
            Recovery recovery = new(named, parsed.GetValue(stream)!, target, parsed.GetValue(shorter), parsed.GetValue(confirm), parsed.GetValue(system)!, TimeSpan.FromSeconds(parsed.GetValue(timeout)));
            return await AskingSystem.AskAsync(
                settings, OptionRules.GivenTimeout(parsed, timeout), admin => RunAsync(admin, recovery, token), token)
                .ConfigureAwait(false);
        });
        return command;
    }

    private static async Task<int> RunAsync(RaftAdmin admin, Recovery recovery, CancellationToken token)
    {
        StreamId stream = await ResolveAsync(admin, recovery, token).ConfigureAwait(false);
        RecoveryPlan plan = await admin.PlanRecoveryAsync(recovery.Survivors, recovery.System, stream, recovery.Timeout, token)
            .ConfigureAwait(false);
        string words = $"lose data in stream {recovery.Stream}";
        foreach (string line in Describe(recovery.Stream, plan, recovery.On ?? plan.Furthest))
        {
            await Console.Error.WriteLineAsync(line).ConfigureAwait(false);
        }

        if (recovery.Confirmation != words)
        {
            await Console.Error.WriteLineAsync($"Nothing was changed. To continue: --confirm \"{words}\"").ConfigureAwait(false);
            return ExitCode.Usage;
        }

        RecoveryAnswer answer = await admin.RecoverAsync(
            recovery.Survivors,
            recovery.System,
            stream,
            recovery.Timeout,
            recovery.On,
            recovery.TakeShorterLog,
            token).ConfigureAwait(false);
        return await AskingSystem.PrintAsync(OperatorAnswerJson.Write(answer)).ConfigureAwait(false);
    }

    // Any survivor knows the id, and the plan reports those that do not answer.
    private static async Task<StreamId> ResolveAsync(RaftAdmin admin, Recovery recovery, CancellationToken token)
    {
        Queue<string> nodes = new(recovery.Survivors.Values);
        while (true)
        {
            try
            {
                return await StreamOption.ResolveAsync(recovery.Stream, admin, nodes.Dequeue(), recovery.System, recovery.Timeout, token)
                    .ConfigureAwait(false);
            }
            catch (NodeUnreachableException) when (nodes.Count > 0)
            {
                // Try the next survivor.
            }
        }
    }

    private static IEnumerable<string> Describe(string stream, RecoveryPlan plan, NodeId target)
    {
        yield return $"Forced recovery of stream {stream}: the survivors are members {string.Join(", ", plan.Survivors)}.";
        foreach (SurvivorReport report in plan.Reports)
        {
            yield return $"  member {report.Id}: last entry {report.Last}, knows {report.Committed} to be committed{(report.Id == target ? "   <- the stream continues from here" : string.Empty)}";
        }

        foreach (NodeId silent in plan.Silent)
        {
            yield return $"  member {silent}: NO ANSWER. It may have a longer log than the others; if it returns with one, it is stopped";
        }

        yield return plan.Excluded.IsEmpty ? "No member is excluded." : $"Excluded, and fenced permanently once they learn of it: members {string.Join(", ", plan.Excluded)}. They can return only with empty data folders.";
        yield return "Every write that was acknowledged and is not in that log IS LOST. Excluded members that are running but unreachable continue the old history until they are reached.";
        yield return "Terms and log indexes continue above those of the lost history.";
        if (!plan.Leader.IsNone)
        {
            yield return $"Member {plan.Leader} leads, according to a survivor: the recovery will be refused while it is reachable.";
        }
    }

    private sealed record Recovery(
        IReadOnlyDictionary<NodeId, string> Survivors, string Stream, NodeId? On, bool TakeShorterLog, string? Confirmation, string System, TimeSpan Timeout);
}
