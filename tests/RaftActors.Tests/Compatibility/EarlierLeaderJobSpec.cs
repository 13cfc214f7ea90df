using RaftActors.Features;
using RaftActors.Features.Jobs;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;
using RaftActors.Features.Time;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Compatibility;

/// <summary>A member with a job, whose next leader runs release 0.7.0. That release grants no jobs, and waits for no run.</summary>
[Trait("Tier", "Quick")]
public sealed class EarlierLeaderJobSpec
{
    [Fact]
    public void Cancelled_run_must_keep_writing_and_no_other_must_begin()
    {
        BareNode node = new(3);
        StubJob job = new();
        MachineTraits traits = new();
        OwnBuild build = new(traits, new LocalBuilds());
        FeatureContext member = new(node.Core, node.Link.Settings.ToFeatureOptions(), traits, build, new RuleEntries(), default);
        OwnJobs own = new(member);
        node.Step(new RaftInput.Start());
        node.Follow(2);
        own.Handle(new JobHostAttached(job));
        own.Handle(new ReplicaEnvelope(new NodeId(2), new Term(1), new JobOrders(1, 0, [new JobGrant("job", 0, default, false)], [])));

        node.Follow(3, term: 2);
        own.Handle(new RoleChanged());
        Assert.True(job.IsCancelled);
        Assert.Equal(new Term(1), job.WritesIn);

        // That release takes the report for a question about the date.
        DatePoll seen = Assert.IsType<DatePoll>(DateMessages.Decode(LastSent(member).Encode()));
        own.Handle(new ReplicaEnvelope(new NodeId(3), new Term(2), FeatureRegistry.Decode(new DateReport(seen.Poll, 7).Encode())!));
        Assert.Equal(new Term(2), job.WritesIn);

        job.HasReturned = true;
        own.Handle(new JobsChanged());
        Assert.Equal(JobPhase.Waiting, Assert.IsType<JobReport>(LastSent(member)).Jobs[0].Phase);
    }

    private static ReplicaMessage LastSent(FeatureContext member)
    {
        ReplicaMessage? last = null;
        while (member.TakeEffect() is { } effect)
        {
            last = (effect as FeatureEffect.Send)?.Envelope.Message ?? last;
        }

        return last!;
    }
}
