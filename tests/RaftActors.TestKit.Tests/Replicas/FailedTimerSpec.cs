using RaftActors.Features.Skips;
using RaftActors.Features.Versions;
using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A timer whose handler throws is kept, and fires with the next build.</summary>
[Trait("Tier", "Quick")]
public sealed class FailedTimerSpec
{
    private const string Bug = "bug";

    // What each member runs from its next start on.
    private readonly Dictionary<NodeId, Func<Alarms>> _builds = [];

    private enum OnBug
    {
        Throws,
        Rings,
        Rejects,
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void It_must_be_shown_and_fire_once_when_the_deployment_is_complete(int members, bool hasSnapshots)
    {
        using LocalCluster cluster = Failed(members);
        if (hasSnapshots)
        {
            cluster.SnapshotAll();
        }

        // The leader is first, so that a member with the fix can lead while others have none.
        foreach (NodeId member in cluster.Members.OrderBy(id => id != cluster.Serving()).ToArray())
        {
            AssertKept(cluster, "good");
            Deploy(cluster, () => new Alarms(OnBug.Rings), member);
            LeadWith(cluster, member);
        }

        AssertRung(cluster, "good", Bug);
        cluster.RestartAll();
        AssertRung(cluster, "good", Bug);
    }

    [Fact]
    public void It_must_run_again_only_once_for_each_restart_of_all_and_hold_up_no_other()
    {
        using LocalCluster cluster = Failed();
        LogIndex last = cluster.Status(One).LastEntry.Index;
        cluster.Pass(130);
        Assert.Equal(last, cluster.Status(One).LastEntry.Index);

        cluster.RestartAll();
        cluster.Send(new Set("later"));
        cluster.Pass(130);

        AssertKept(cluster, "good", "later");
        last = cluster.Status(One).LastEntry.Index;
        cluster.Pass(130);
        Assert.Equal(last, cluster.Status(One).LastEntry.Index);
    }

    [Fact]
    public void It_must_wait_while_handlers_differ_even_if_all_members_have_restarted()
    {
        using LocalCluster cluster = Failed();
        Deploy(cluster, () => new Alarms(OnBug.Throws), Two, Three);
        Deploy(cluster, () => new Repaired(), One);
        LeadWith(cluster, One);
        AssertKept(cluster, "good");

        Deploy(cluster, () => new Repaired(), Two, Three);

        AssertRung(cluster, "good", Bug);
    }

    [Fact]
    public void It_must_wait_for_the_version_that_its_fix_needs()
    {
        using LocalCluster cluster = Failed();

        Deploy(cluster, () => new Alarms(OnBug.Rings, version: 2), One, Two, Three);

        AssertRung(cluster, "good", Bug);
    }

    [Fact]
    public void It_must_fire_after_a_rollback_with_a_member_down()
    {
        using LocalCluster cluster = Open(OnBug.Rings);
        cluster.Send(new Set(Bug, Seconds: 40));
        Deploy(cluster, () => new Alarms(OnBug.Throws), One, Two, Three);
        cluster.Pass(30);
        AssertKept(cluster);

        Deploy(cluster, () => new Alarms(OnBug.Rings), One, Two);
        cluster.Crash(Three);
        cluster.Pass(130);

        AssertRung(cluster, Bug);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Cancelling_or_replacing_it_must_clear_it(bool replaces)
    {
        using LocalCluster cluster = Failed();
        string[] expected = replaces ? ["good", "instead"] : ["good"];

        cluster.Send(replaces ? new Set(Bug, Text: "instead") : new Unset(Bug));

        AssertRung(cluster, expected);
        Deploy(cluster, () => new Alarms(OnBug.Rings), One, Two, Three);
        AssertRung(cluster, expected);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_must_be_gone_on_all_members_if_one_build_rejects_it(bool leaderRejects)
    {
        using LocalCluster cluster = Open(OnBug.Throws);
        Deploy(cluster, () => new Alarms(OnBug.Rejects), One);
        LeadWith(cluster, leaderRejects ? One : Two);
        Alarms rejecting = cluster.TypedStateMachine<Alarms>(One);

        cluster.Send(new Set(Bug));

        AssertRung(cluster);
        Assert.Same(rejecting, cluster.TypedStateMachine<Alarms>(One));
    }

    [Fact]
    public void Member_that_rejects_it_too_late_must_get_the_timer_back()
    {
        using LocalCluster cluster = Open(OnBug.Throws);
        Deploy(cluster, () => new Alarms(OnBug.Rejects), Three);
        LeadWith(cluster, One);
        cluster.Send(new Set(Bug));
        cluster.Network.Rewrite = (from, _, frame) => from == Three && FailoverCalls.TypeOf(frame) == PeerFrameType.Replica
            ? null
            : frame;
        cluster.Pass(3);
        cluster.Network.Rewrite = static (_, _, frame) => frame;

        cluster.Pass(30);

        AssertKept(cluster);
    }

    [Theory]
    [InlineData(LogRules.OperatorFormat, false)]
    [InlineData(LogRules.SeededFormat, true)]
    public void Decision_of_release_0_7_0_must_keep_no_timer(byte format, bool isKept)
    {
        SkippedEntry skipped = SkippedEntry.Of(LogRules.Skip(new LogIndex(5)) with { Failure = "it threw" });

        Assert.Equal(isKept, skipped.KeepsTimerUnder(LogRules.None with { Format = format }));
    }

    private static void LeadWith(LocalCluster cluster, NodeId member)
    {
        if (cluster.Serving() != member)
        {
            cluster.TransferLeadership(member);
        }

        Assert.Equal(member, cluster.Serving());
    }

    private static void AssertKept(LocalCluster cluster, params string[] rung)
    {
        AssertSettled(cluster, rung, StreamHealth.Degraded, timers: 1);
        Assert.All(cluster.Running, m => Assert.Contains($"are kept: '{Bug}'.", cluster.Status(m).HealthReason, StringComparison.Ordinal));
    }

    private static void AssertRung(LocalCluster cluster, params string[] rung) =>
        AssertSettled(cluster, rung, StreamHealth.Healthy, timers: 0);

    private static void AssertSettled(LocalCluster cluster, string[] rung, StreamHealth health, int timers)
    {
        cluster.Pass(5);
        cluster.UntilAll(s => s.IsReady && s.Health == health && s.Timers?.Count == timers);
        cluster.UntilAll(s => s.VerifiedIndex == s.CommitIndex || cluster.Running.Count == 1);
        Assert.All(cluster.Running, member => Assert.Equal(rung, cluster.TypedStateMachine<Alarms>(member).Rung));
    }

    private LocalCluster Open(OnBug onBug, int members = 3)
    {
        LocalCluster cluster = Start(1, id => _builds.GetValueOrDefault(id, () => new Alarms(onBug))(), members: members);
        cluster.UntilAll(status => status.EffectiveVersion == 1);
        return cluster;
    }

    private LocalCluster Failed(int members = 3)
    {
        LocalCluster cluster = Open(OnBug.Throws, members);
        cluster.Send(new Set(Bug));
        cluster.Send(new Set("good"));
        AssertKept(cluster, "good");
        return cluster;
    }

    private void Deploy(LocalCluster cluster, Func<Alarms> build, params NodeId[] members)
    {
        Array.ForEach(members, member => _builds[member] = build);
        cluster.Redeploy(members);
    }

    internal abstract record AlarmCommand;

    internal sealed record Set(string Key, string? Text = null, int Seconds = 1) : AlarmCommand;

    internal sealed record Unset(string Key) : AlarmCommand;

    internal sealed record Sound(string Text) : AlarmCommand;

    private class Alarms(OnBug onBug, int version = 1) : ITimedStateMachine<AlarmCommand, long>, ISnapshotOf<List<string>>
    {
        public List<string> Rung { get; private set; } = [];

        public int StateMachineVersion => version;

        public long Apply(AlarmCommand command, IApplyContext context)
        {
            switch (command)
            {
                case Set set:
                    context.Schedule(set.Key, new Sound(set.Text ?? set.Key), TimeSpan.FromSeconds(set.Seconds));
                    break;
                case Unset unset:
                    context.Cancel(unset.Key);
                    break;
                case Sound { Text: Bug } when onBug == OnBug.Rejects || context.Version < version:
                    throw new CommandRejectedException("not with this version");
                case Sound { Text: Bug } when onBug == OnBug.Throws:
                    throw new InvalidOperationException("This handler has a bug.");
                case Sound sound:
                    Rung.Add(sound.Text);
                    break;
            }

            return Rung.Count;
        }

        public List<string> Save() => Rung;

        public void Load(List<string> state) => Rung = state;
    }

    private sealed class Repaired() : Alarms(OnBug.Rings);
}
