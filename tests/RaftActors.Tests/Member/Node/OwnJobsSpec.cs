using RaftActors.Features;
using RaftActors.Features.Jobs;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;
using RaftActors.Features.Time;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node;

/// <summary>A member whose job runs, and whose leader knows that.</summary>
[Trait("Tier", "Quick")]
public sealed class OwnJobsSpec
{
    private readonly StubJob _job = new();
    private readonly OwnJobs _own;

    public OwnJobsSpec()
    {
        BareNode node = new(3);
        MachineTraits traits = new();
        OwnBuild build = new(traits, new LocalBuilds());
        _own = new(new FeatureContext(node.Core, node.Link.Settings.ToFeatureOptions(), traits, build, new RuleEntries(), default));
        node.Step(new RaftInput.Start());
        node.Follow(2);
        _own.Handle(new JobHostAttached(_job));

        // The second report offers the job, and the third says that it runs.
        Order(revision: 2);
        Order(revision: 3);
    }

    [Fact]
    public void Input_of_another_feature_must_not_cost_a_review_of_the_jobs()
    {
        int before = _job.Reviews;

        _own.Handle(new TimeAdvanced(1));

        Assert.Equal(new Term(1), _job.WritesIn);
        Assert.Equal(before, _job.Reviews);
    }

    [Fact]
    public void Shutdown_must_cancel_the_run_at_the_next_input()
    {
        _job.IsShuttingDown = true;

        _own.Handle(new TimeAdvanced(1));

        Assert.True(_job.IsCancelled);
    }

    [Fact]
    public void Stop_must_wait_until_the_leader_knows_that_the_run_has_ended()
    {
        _job.IsShuttingDown = true;
        _job.HasReturned = true;

        _own.Handle(new JobsChanged());
        Assert.True(_own.DelaysStop);

        Order(revision: 4);
        Assert.False(_own.DelaysStop);
    }

    private void Order(long revision) => _own.Handle(
        new ReplicaEnvelope(new NodeId(2), new Term(1), new JobOrders(1, revision, [new JobGrant("job", 0, default, false)], [])));
}
