using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using static RaftActors.TestKit.Tests.Replicas.FailoverCalls;
using static RaftActors.TestKit.Tests.Replicas.Notebook;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Cases beyond <see cref="FailoverSpec"/>, through the pooled proposals that typed streams use.</summary>
public sealed class PooledFailoverSpec
{
    private static readonly ProposeOptions Patient = new() { Timeout = TimeSpan.FromSeconds(60) };

    [Fact]
    public void A_duplicate_frame_at_a_restarted_leader_must_not_cause_a_retry()
    {
        using FailoverCalls c = new(TestSeed.Or(1));
        PeerFrame? copy = null;
        c.Cluster.Network.Rewrite = (_, _, f) =>
            TypeOf(f) == PeerFrameType.ForwardReply ? null : TypeOf(f) == PeerFrameType.ForwardPropose ? copy ??= f : f;
        c.Send(c.Follower, Patient);
        c.Cluster.RunUntil(() => c.Seen(c.Follower).Count == 1);
        c.Cluster.Crash(c.Leader);
        c.Cluster.Restart(c.Leader);
        c.Cluster.Pass(0.1);
        bool isSent = false;
        c.Cluster.Network.Rewrite = (from, to, f) =>
        {
            bool isNow = from == c.Follower && to == c.Leader && !isSent;
            isSent |= isNow;
            return isNow ? copy : f;
        };
        c.Check(c.Follower);
        Assert.True(isSent);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(17_000)]
    public void A_late_frame_must_be_dropped_however_many_calls_came_since(int calls)
    {
        using FailoverCalls c = new(TestSeed.Or(1));
        PeerFrame? late = null;
        c.Cluster.Network.Rewrite = (_, _, f) =>
        {
            bool isFirst = TypeOf(f) == PeerFrameType.ForwardPropose && late is null;
            late = isFirst ? f : late;
            return isFirst ? null : f;
        };
        c.Send(c.Follower, Patient);
        c.Cluster.Pass(0.01);
        c.Send(c.Follower, Patient, calls / 2);
        c.Check(c.Follower);
        c.Send(c.Follower, Patient, calls / 2);
        c.Check(c.Follower);
        bool isSent = false;
        c.Cluster.Network.Rewrite = (from, to, f) =>
        {
            bool isNow = from == c.Follower && to == c.Leader && !isSent;
            isSent |= isNow;
            return isNow ? late : f;
        };
        c.Send(c.Leader);
        c.Check(c.Follower);
        Assert.True(isSent);
    }

    [Theory]
    [InlineData("crash")]
    [InlineData("lost")]
    public void Twenty_thousand_pipelined_calls_must_get_their_results(string fault)
    {
        using FailoverCalls c = new(TestSeed.Or(1));
        if (fault == "crash")
        {
            c.Send(c.Follower, Patient, 20_000);
            c.Cluster.Pass(0.004);
            c.Cluster.Crash(c.Leader);
        }
        else
        {
            int frames = 0;
            c.Cluster.Network.Rewrite = (_, _, f) => TypeOf(f) == PeerFrameType.ForwardPropose && frames++ == 0 ? null : f;
            for (int i = 0; i < 20; i++, c.Cluster.Pass(0.005))
            {
                c.Send(c.Follower, Patient, 1000);
            }
        }

        c.Check(c.Follower);
    }

    [Theory]
    [InlineData("", 4.0, false)]
    [InlineData("", 2.0, true)]
    [InlineData("client-timeout = 500ms", 0.6, true)]
    [InlineData("client-timeout = 500ms", 0.6, false)]
    public void Calls_with_a_long_timeout_must_get_their_results_on_slow_disks(string settings, double sync, bool losesFrame)
    {
        using FailoverCalls c = new(TestSeed.Or(1), settings);
        foreach (NodeId member in c.Cluster.Members)
        {
            c.Cluster.DelayJournal(member, TimeSpan.FromSeconds(sync));
        }

        int frames = losesFrame ? 0 : 1;
        c.Cluster.Network.Rewrite = (_, _, f) => TypeOf(f) == PeerFrameType.ForwardPropose && frames++ == 0 ? null : f;
        c.Send(c.Leader, Patient);
        c.Send(c.Follower, Patient);
        c.Cluster.Pass(5);
        c.Send(c.Follower, Patient);
        c.Check(c.Follower);
    }

    [Theory]
    [InlineData("", MemberKind.Voter, 0)]
    [InlineData("", MemberKind.Voter, 10)]
    [InlineData("", MemberKind.Learner, 0)]
    [InlineData("", MemberKind.LogOnly, 0)]
    [InlineData("lease-reads.enabled = on", MemberKind.Voter, 0)]
    public void Every_kind_of_command_must_get_its_own_answer(string settings, MemberKind kind, int idle)
    {
        using FailoverCalls c = new(TestSeed.Or(1), settings, 5);
        if (kind != MemberKind.Voter)
        {
            c.Cluster.ChangeMember(c.Follower, kind);
        }

        c.Cluster.Pass(1 + idle);
        c.Cluster.Network.Rewrite = (from, _, f) => from == c.Leader && TypeOf(f) == PeerFrameType.ForwardReply ? null : f;
        object[] commands =
        [
            new Silent(), new Bad(true), new Bad(false), new IdempotentCommand("k", new Note(9, 1)),
            new IdempotentCommand("k", new Note(9, 1)), new IdempotentCommand("k", new Note(9, 2)), new Note(9, 3),
        ];
        ClusterCall<ProposalAnswer>[] calls = [.. commands.Select(command => c.Cluster.BeginPropose(c.Follower, command))];
        c.Cluster.Pass(0.3);
        c.Cluster.Crash(c.Leader);
        string[] got = [.. calls.Select(call => Describe(c.Cluster.Wait(call)))];
        Assert.Equal("null|rejected|CommandFailed|0|0|IdempotencyKeyReused|1", string.Join('|', got));

        string Describe(ProposalAnswer answer)
        {
            try
            {
                return (TypedAnswers.ResultOf<object?>(c.Cluster.CodecOf(c.Follower), answer) as Receipt)?.Position.ToString() ?? "null";
            }
            catch (CommandRejectedException)
            {
                return "rejected";
            }
            catch (ProposalFailedException e)
            {
                return (e.Answer as ProposalRefused)?.Code.ToString() ?? e.Answer.ToString();
            }
        }
    }

    [Fact]
    public void A_command_that_has_timed_out_must_not_be_applied_after_a_later_one()
    {
        using FailoverCalls c = new(TestSeed.Or(1));
        PeerFrame? late = null;
        c.Cluster.Network.Rewrite = (_, _, f) => TypeOf(f) == PeerFrameType.ForwardPropose && (late ??= f) is not null ? null : f;
        c.Send(c.Follower, new ProposeOptions { Timeout = TimeSpan.FromMilliseconds(200) });
        c.Cluster.Pass(0.5);
        c.Cluster.Network.Rewrite = static (_, _, f) => f;
        c.Send(c.Follower);
        c.Cluster.Pass(0.2);
        c.Cluster.Network.Rewrite = (from, to, f) => from == c.Follower && to == c.Leader ? late : f;
        c.Send(c.Leader);
        c.Cluster.Pass(0.2);
        c.Cluster.Network.Rewrite = static (_, _, f) => f;
        c.Check(c.Follower, mayFail: true);
    }

    [Theory]
    [InlineData("")]
    [InlineData("apply-before-own-disk = on")]
    public void Cancellations_and_random_faults_must_not_disturb_other_calls(string settings)
    {
        foreach (int seed in TestSeed.Range(1, 4))
        {
            Random random = new(seed);
            using FailoverCalls c = new(seed, settings, 5);
            LocalCluster cluster = c.Cluster;
            NodeId[] callers = [c.Leader, c.Follower];
            for (int step = 0; step < 8; step++)
            {
                cluster.SetNetwork(new LocalNetworkOptions { MaxDelay = TimeSpan.FromMilliseconds(8), Loss = 0.04, Duplication = 0.05 });
                NodeId leader = cluster.WaitForLeader();
                using CancellationTokenSource cancel = new();
                Burst(3);
                switch (random.Next(5))
                {
                    case 0: cluster.Isolate(leader); break;
                    case 1: cluster.BeginStepDown(leader); break;
                    case 2: cluster.BeginTransferLeadership(leader, callers[random.Next(2)]); break;
                    case 3 when !callers.Contains(leader): cluster.Crash(leader); cluster.Restart(leader); break;
                    default: cluster.CutOneWay(leader, callers.First(m => m != leader)); break;
                }

                Burst(3);
                cancel.Cancel();
                Burst(400);
                cluster.HealNetwork();

                void Burst(int milliseconds)
                {
                    for (int i = random.Next(2, 10); i > 0; i--)
                    {
                        CancellationToken token = random.Next(4) == 0 && milliseconds < 9 ? cancel.Token : default;
                        c.Send(callers[random.Next(2)], Patient, random.Next(1, 4), token: token);
                        cluster.Advance(TimeSpan.FromMilliseconds(random.NextDouble() * milliseconds));
                    }
                }
            }

            cluster.Heal();
            c.Check(c.Follower);
        }
    }

    [Theory]
    [InlineData("remove")]
    [InlineData("read-only")]
    [InlineData("restart caller")]
    public void Operations_must_not_disturb_calls_that_are_in_doubt(string what)
    {
        using FailoverCalls c = new(TestSeed.Or(1), "", 5);
        c.Cluster.Network.Rewrite = (from, _, f) => from == c.Leader && TypeOf(f) == PeerFrameType.ForwardReply ? null : f;
        c.Send(c.Follower, null, 5);
        c.Cluster.Pass(0.05);
        if (what == "remove")
        {
            c.Cluster.BeginChangeMembership(c.Leader, new MembershipChange.Remove(c.Leader));
            for (int i = 0; i < 20; i++, c.Cluster.Pass(0.002))
            {
                c.Send(c.Follower);
            }
        }
        else if (what == "read-only")
        {
            c.Cluster.EnterReadOnlyMode(c.Leader);
            c.Cluster.Pass(0.5);
            c.Cluster.Network.Rewrite = static (_, _, f) => f;
        }
        else
        {
            c.Cluster.Stop(c.Follower);
            c.Cluster.Network.Rewrite = static (_, _, f) => f;
            c.Cluster.Restart(c.Follower);
            c.Cluster.UntilAll(s => s.IsReady);
            c.Send(c.Follower, null, 5);
        }

        c.Check(c.Follower, mayFail: what == "restart caller");
    }
}
