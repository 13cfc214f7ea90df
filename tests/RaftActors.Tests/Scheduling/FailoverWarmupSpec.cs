using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Host.Heartbeats;
using RaftActors.Internal.Members.Election;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Tests.Scheduling;

[Trait("Tier", "Quick")]
public sealed class FailoverWarmupSpec
{
    [Fact]
    public void It_must_cover_a_failover_from_the_evidence_to_the_repeated_proposal()
    {
        HashSet<Type?> covered = [.. FailoverWarmup.Methods().Select(method => method.DeclaringType)];

        // The warm-up lists namespaces as strings. With a type from each of them here, a folder that moves fails this test.
        Type[] path =
        [
            typeof(CrashProbe), typeof(ReplicatorActor), typeof(HeartbeatActor), typeof(ElectionActor), typeof(RaftCore), typeof(NodeActor),
            typeof(InDoubtProposals), typeof(OpenProposals), typeof(RequestGate),
        ];

        Assert.All(path, type => Assert.Contains(type, covered));
    }

    [Fact]
    public void The_runtime_must_be_able_to_compile_every_method_in_advance()
    {
        Exception? failure = null;

        FailoverWarmup.Run(e => failure = e);

        Assert.Null(failure);
    }
}
