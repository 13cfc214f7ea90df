using System.Globalization;
using System.Text.RegularExpressions;
using RaftActors.Internal.Host.Restores;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// A process supervisor and an operator who do what the page on guarantees says, and only for its <see cref="Incidents"/>. They act at any
/// moment, also during faults and other procedures.
/// </summary>
internal sealed partial class OnCall(Cluster cluster)
{
    private readonly Dictionary<ServiceNode, Task> _visits = [];

    private Incidents Incidents => cluster.Incidents;

    /// <summary>Ends with the life, or throws if a visit has found a violation.</summary>
    public async Task WatchAsync(Task life)
    {
        while (await Task.WhenAny(life, EventLoop.DelayAsync(1.5)) != life)
        {
            foreach (ServiceNode node in cluster.Running)
            {
                if (_visits.GetValueOrDefault(node, Task.CompletedTask) is { IsCompleted: true } last)
                {
                    await last;
                    _visits[node] = Cluster.TryAsync(() => VisitAsync(node));
                }
            }
        }

        await life;
    }

    // A broken build stops at good commands too. The remedy for that is its rollback, not a skip.
    [GeneratedRegex(@"(?sm)^applying the entries (\d+) to (?![^\n]*This build has a bug).*because it may have been acknowledged")]
    private static partial Regex UndecidedEntry();

    [GeneratedRegex($"{Mistakes.HungPattern}|{FatalMistakes.HeldPattern}")]
    private static partial Regex FatalEntry();

    [GeneratedRegex(@"\b(Fail|Hang) \{")]
    private static partial Regex BadCommand();

    private static async Task<bool> HoldsMigrationBackAsync(ServiceNode node) => (await node.StatusAsync())
        .Any(status => status.HealthReason?.Contains($"failed on {node}: CallHeldException", StringComparison.Ordinal) == true
            || status.FailureReason?.Contains("died repeatedly while running OnVersionRaised", StringComparison.Ordinal) == true);

    private async Task VisitAsync(ServiceNode node)
    {
        Machine machine = node.Machine!;
        if (machine.IsKilled ? Incidents.HasHadFatalCommand : node.HasHadDiskError && !(await Callers.HealthOfAsync(node)).IsLive)
        {
            await (node.Machine == machine ? node.RestartAsync(kill: true) : Task.CompletedTask);
        }
        else if (node.Kills >= 3 && !Incidents.HasFatalCommand && await HoldsMigrationBackAsync(node))
        {
            await node.RestartAsync(kill: false);
        }
        else if (MayRepeatMigration(node))
        {
            RepairAnswer answer = await node.CallAsync(_ => node.Streams.FinalizeDeploymentAsync(TimeSpan.FromSeconds(3)));
            cluster.Trace.Note($"  the operator lets {node} repeat a migration: {answer}");
        }
        else if (Incidents.MayNeedSkip)
        {
            foreach (StreamStatus leader in (await node.CallAsync(_ => node.Streams.GetStatusAsync())).Where(s => s.Role == Role.Leader))
            {
                await SkipIfStoppedAsync(node, leader);
            }
        }
    }

    /// <summary>No restore of a life is meant to escape a migration. Finalizing by hand lifts the hold of a version too.</summary>
    private bool MayRepeatMigration(ServiceNode node) => cluster.History > 0 && node.IsRunning && node.Streams.Links.Any(link =>
        link.Status.HeldMigration is not null
        || (!cluster.Plan.IsManual && !node.Build.IsBroken && cluster.Nodes.All(other => other.Build == node.Build)
            && MigrationHolds.Of(node.Streams.ActorSystem).In(link.Id).Any(undone => undone.Version > link.Status.Last?.EffectiveVersion
                && undone.Version <= node.Build.Version)));

    private async Task SkipIfStoppedAsync(ServiceNode node, StreamStatus leader)
    {
        // A leader that waits for a state does not know at which entry the others have stopped.
        IEnumerable<StreamStatus> members = leader.Health is StreamHealth.CatchingUp or StreamHealth.Diverged
            ? (await cluster.MembersAsync(leader.Name!)).Select(member => member.Status)
            : [leader];
        string reason = string.Join('\n', members.Select(member => $"{member.FailureReason} {member.HealthReason}"));
        bool isUndecided = Incidents.Undecided.Contains(leader.Name!);
        if ((Find(isUndecided, UndecidedEntry()) ?? Find(Incidents.HasFatalCommand, FatalEntry())) is not { } entry)
        {
            return;
        }

        // A skip restarts the members.
        Incidents.OnLeadersLost([leader.Name!]);
        RepairAnswer answer = await node.CallAsync(_ => node.Streams.GetStream(leader.Stream).SkipEntryAsync(entry, confirm: true));
        cluster.Trace.Note($"  the operator skips entry {entry} of {leader.Name} on {node}: {answer}");
        ViolationException.ThrowUnless(
            answer.Entry is null || BadCommand().IsMatch(answer.Entry), "a good command is blamed", () => $"{answer.Entry}: {reason}");

        LogIndex? Find(bool hasCause, Regex pattern) => hasCause && pattern.Match(reason) is { Success: true } found
            ? new LogIndex(long.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture))
            : null;
    }
}
