using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.TestKit;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Diagnostics;

/// <summary>What is normal while nodes and streams start and stop becomes a warning only when it lasts. In virtual time.</summary>
[Trait("Tier", "Quick")]
public sealed class LastingProblemsSpec()
    : Akka.TestKit.Xunit2.TestKit(ConfigurationFactory.ParseString("akka.loglevel = WARNING").WithFallback(TestConfig.TimeStandsStill))
{
    [Fact]
    public void A_missing_stream_must_cause_warnings_on_both_sides_only_if_it_stays_away()
    {
        using VirtualCluster cluster = new();
        (VirtualNode leader, VirtualNode follower) = (cluster.Leader(), cluster.Follower());
        IEnumerable<Warning> warnings = leader.Subscribe<Warning>().Concat(follower.Subscribe<Warning>());
        bool Warned(int id) => warnings.Any(line => $"{line}".Contains($"[EventId={id}]", StringComparison.Ordinal));

        follower.StopStream();
        cluster.Advance(TimeSpan.FromSeconds(7));
        follower.StartStream();
        cluster.Advance(TimeSpan.FromSeconds(30));

        follower.StopStream();
        cluster.Advance(TimeSpan.FromSeconds(7));
        Assert.False(Warned(17) || Warned(18));
        cluster.Advance(TimeSpan.FromSeconds(7));
        Assert.True(Warned(17) && Warned(18));
    }

    [Fact]
    public void An_unreachable_member_must_cause_a_warning_only_if_it_stays_away()
    {
        (Address own, Address returns, Address stays) = (At(4001), At(4002), At(4003));
        Sys.EventStream.Subscribe(TestActor, typeof(Warning));
        IActorRef watch = ActorOfAsTestActorRef<MemberWatch>();
        foreach (Address member in (Address[])[returns, stays])
        {
            watch.Tell(new MemberWatch.Watch(member, null));
            watch.Tell(new AssociationErrorEvent(new IOException("refused"), own, member, inbound: false, LogLevel.DebugLevel));
        }

        ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromSeconds(9));
        watch.Tell(new AssociatedEvent(own, returns, inbound: false));
        Assert.False(HasMessages);
        ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromSeconds(2));

        Assert.Contains($"{stays} cannot be reached: refused", $"{ExpectMsg<Warning>()}", StringComparison.Ordinal);
        Assert.False(HasMessages);

        static Address At(int port) => new("akka.tcp", "tests", "127.0.0.1", port);
    }
}
