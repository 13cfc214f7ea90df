using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The unplanned failures of a machine. While a healthy majority exists, a call on a healthy node gets its result. That it is applied
/// exactly once is checked after the step, as for every command. The pick chooses a stream and its member as for <see cref="Mistakes"/>.
/// </summary>
internal sealed class Failures(Cluster cluster, NodeChanges nodes, Clients clients, Callers callers, MachineFaults faults)
{
    private const string StaysSlow = "calls stay slow";

    // One more than a tenant has replicas, so some calls come from a node without one.
    private const int MinNodes = 4;

    private const int Burst = 100;

    // In seconds: how long a failure lasts, after how long calls must be fast again, and what fast is.
    private const double Duration = 13;
    private const double Recovery = 10;
    private const double Fast = 0.5;

    private double Now => cluster.Trace.Elapsed.TotalSeconds;

    /// <summary>From 60 on, a disk hangs for only two seconds, and all disks or links are slow instead of one.</summary>
    public async Task InjectAsync(Procedure failure, int pick)
    {
        await callers.ReturnBrokerAsync();
        await nodes.GrowAndSettleAsync(MinNodes);
        await callers.AwaitHealthAsync();
        string name = cluster.VictimOf(pick);
        ServiceNode victim = await cluster.MemberAsync(name, pick);
        bool isEverywhere = pick >= 60 && failure is Procedure.SlowDisk or Procedure.SlowLink;
        ServiceNode[] healthy = [.. cluster.Nodes.Where(node => isEverywhere || node != victim)];
        Damage damage = new()
        {
            IsGone = node => IsVictim(node) && failure is Procedure.KillNode or Procedure.FreezeNode,
            MayFail = route => IsVictim(route.Node),
            SlowsAll = isEverywhere,
            Worst = node => IsVictim(node) ? HealthStatus.Unhealthy : HealthStatus.Degraded,
        };

        // The guarantees name these waits for the default settings.
        double longest = cluster.Plan.Setup.HasFlag(Setup.Tiny) ? double.MaxValue
            : failure switch { Procedure.KillNode => 1, Procedure.FreezeNode => 3, _ => double.MaxValue };
        string terms = await TermsAsync();
        await callers.WitnessAsync(damage, async () =>
        {
            // The failure meets these on their way: some are not sent yet, some are replicated, and some are applied.
            await EventLoop.DelayAsync(1 + cluster.Random.NextDouble());
            List<Task> calls = [];
            for (int call = 0; call < Burst; call++)
            {
                calls.Add(CallAsync(healthy[call % healthy.Length], name, call, longest, damage));
                await (call % 10 == 5 ? EventLoop.DelayAsync(0.001) : Task.CompletedTask);
            }

            ThrowUnless(!calls.TrueForAll(call => call.IsCompleted), "the failure meets no call", () => name);
            Task lasting = failure switch
            {
                Procedure.KillNode => victim.RestartAsync(kill: true, Duration),
                Procedure.FreezeNode => faults.ImpairAsync(Disturbance.Freeze, [victim], Duration),
                Procedure.HungDisk => faults.ImpairAsync(Disturbance.HungDisk, [victim], pick >= 60 ? 2 : Duration),
                Procedure.SlowDisk => faults.ImpairAsync(Disturbance.SlowDisk, isEverywhere ? healthy : [victim], Duration),
                _ => faults.ImpairAsync(Disturbance.SlowLink, isEverywhere ? healthy : [victim], Duration),
            };

            // A slow link is not a reason to move leadership.
            double fastFrom = isEverywhere || failure == Procedure.SlowLink ? double.MaxValue : Now + Recovery;
            for (int call = 0; !lasting.IsCompleted && !calls.Exists(c => c.IsFaulted); call++)
            {
                calls.Add(CallAsync(healthy[call % healthy.Length], name, call, Now >= fastFrom ? Fast : longest, damage));
                await EventLoop.DelayAsync(0.1);
            }

            await Task.WhenAll([.. calls, lasting]);
        });
        if (isEverywhere)
        {
            string now = await TermsAsync();
            ThrowUnless(now == terms, "leadership moves though no node is better", () => $"from {terms} to {now}");
        }

        await callers.AwaitHealthAsync();

        bool IsVictim(uint node) => !isEverywhere && node == victim.Id;

        async Task<string> TermsAsync() =>
            string.Join(", ", (await cluster.MembersAsync(IAppClient.FullNameOf(name))).Select(member => $"term {member.Status.Term}"));
    }

    private async Task CallAsync(ServiceNode node, string name, int call, double longest, Damage damage)
    {
        (double began, CommandKind kind) = (Now, call % 17 == 10 ? CommandKind.LargeResult : CommandKind.MediumResult);
        try
        {
            await clients.ProposeAsync(node, name, kind).WaitAsync(Callers.TimeoutFor(damage));
        }
        catch (Exception e) when (Cluster.IsOrdinary(e))
        {
            throw new ViolationException(CallerModel.InnocentFails, $"{kind} to {name} through {node} at {began:0.000} s: {e.Message}");
        }

        ThrowUnless(Now - began < longest, StaysSlow, () => $"{name} through {node} at {began:0.0} s: {Now - began:0.0} s");
    }
}
