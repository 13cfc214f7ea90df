using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The <see cref="Mistakes"/> at which all members of a stream have to stop, until the operator does what they say.</summary>
internal sealed partial class FatalMistakes(Cluster cluster, Tool tool, Clients clients, BadCommands bad, Callers callers)
{
    /// <summary>Finds, in the reason that a member reports, the index of an entry that is held back because it kills the process.</summary>
    public const string HeldPattern = @"died repeatedly while applying entry (?<1>\d+)";

    private const int MaxDeaths = 3;

    /// <summary>A command kills every process that applies it. From 60 on, one is killed from outside while the entry is held.</summary>
    public async Task CrashAsync(int pick)
    {
        string name = cluster.VictimOf(pick), stream = IAppClient.FullNameOf(name);
        Dictionary<ServiceNode, int> deaths = (await cluster.MembersAsync(stream)).ToDictionary(member => member.Node, _ => 0);
        ServiceNode member = await cluster.MemberAsync(name, pick);
        Task sending = clients.CallOnceAsync(cluster.AnyNode(), name, CommandKind.Crash);
        await SuperviseAsync();
        if (pick >= 60)
        {
            await member.RestartAsync(kill: true);
            await SuperviseAsync();
        }

        // A caller on a node without a replica has survived, and must not repeat its command after the skip.
        await Cluster.InTimeAsync(Task.WhenAny(sending), "a deadly command");
        await EventLoop.DelayAsync(10);
        string reason = (await Callers.HealthOfAsync(member)).Reason;
        Match entry = HeldEntry().Match(reason);
        ThrowUnless(entry.Success, CallerModel.TooGood, () => $"{member} does not name the entry: {reason}");
        await callers.WitnessAsync(Mistakes.DamageTo(name), async () =>
        {
            await EventLoop.DelayAsync(3);
            await tool.DoAsync($"skip --node {member.Address} --stream {stream} --index {entry.Groups[1]}", confirms: true);
        });

        Task SuperviseAsync() => Cluster.UntilAsync("a deadly command is not held", async () =>
        {
            await Task.WhenAll(cluster.Nodes.Where(node => node.Machine!.IsKilled).ToList().Select(node =>
            {
                ThrowUnless(++deaths[node] <= MaxDeaths, "a node keeps dying", () => $"{node} has died {deaths[node]} times");
                return node.RestartAsync(kill: true, cluster.Random.NextDouble() * 2);
            }));
            int holding = (await cluster.MembersAsync(stream)).Count(m => HeldEntry().IsMatch(m.Status.FailureReason ?? ""));
            return holding == deaths.Count ? null : $"{holding} of {deaths.Count} members hold it";
        });
    }

    /// <summary>
    /// An undo replays a command, which then counts twice, as with state in a singleton. All members do that alike, so only each one's own
    /// check can notice. A state on disk is undone without a replay, and must go on.
    /// </summary>
    public async Task CountTwiceAsync(int pick)
    {
        string name = cluster.VictimOf(pick), stream = IAppClient.FullNameOf(name);
        ServiceNode[] struck = [];

        // A snapshot between the two commands leaves nothing to replay.
        for (int round = 0; round < 5 && struck is []; round++)
        {
            await clients.WriteAsync(name, before: number => cluster.Nodes.ForEach(node => node.Get<MemoryFault>().ArmReplay(number)));
            await bad.TryAsync(name, isTimer: false);
            await EventLoop.DelayAsync(2);
            struck = [.. cluster.Nodes.Where(node => node.Get<MemoryFault>().DisarmReplay())];
        }

        ThrowUnless(struck is [] == cluster.IsOnDisk, "a fault has not happened as planned", () => $"{struck.Length} have replayed");
        await callers.WitnessAsync(struck is [] ? new Damage() : Mistakes.DamageTo(name), () => EventLoop.DelayAsync(3));
        foreach ((ServiceNode node, StreamStatus status) in await cluster.MembersAsync(stream))
        {
            bool asksForRestart = status.FailureReason?.Contains("restart this process", StringComparison.Ordinal) == true;
            ThrowUnless(asksForRestart == struck.Contains(node), "a wrong replay is misjudged", () => $"{node} is {status.Health}");
        }

        foreach (ServiceNode node in struck)
        {
            await node.RestartAsync(kill: pick >= 60);
        }
    }

    [GeneratedRegex(HeldPattern)]
    private static partial Regex HeldEntry();
}
