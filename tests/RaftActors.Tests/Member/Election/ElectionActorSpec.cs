using System.Collections.Frozen;
using Akka.Actor;
using Akka.TestKit;
using RaftActors.Configuration;
using RaftActors.Internal.Members.Election;
using RaftActors.Internal.Scheduling;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Election;

/// <summary>The protocol's timers and vote rounds, in virtual time.</summary>
[Trait("Tier", "Quick")]
public sealed class ElectionActorSpec : Akka.TestKit.Xunit2.TestKit
{
    private static readonly RequestVote Request = new(new Term(4), EntryId.Zero, PreVote: true);

    private readonly TestProbe _two;
    private readonly TestProbe _three;
    private readonly ElectionState _state = new();
    private readonly RaftClock _clock;
    private IActorRef _election;

    public ElectionActorSpec()
        : base(TestConfig.TimeStandsStill.WithFallback(RaftSettings.Reference()))
    {
        _two = CreateTestProbe();
        _three = CreateTestProbe();
        _clock = new RaftClock(Sys.Scheduler, calendar: true);
        _election = Start();
    }

    private TestScheduler Time => (TestScheduler)Sys.Scheduler;

    [Fact]
    public void Timer_must_tick_once_with_its_generation()
    {
        Start(RaftTimer.Election, 7, 100);

        Advance(99);
        ExpectNothing();
        Advance(2);
        Assert.Equal(new RaftInput.TimerElapsed(RaftTimer.Election, 7), ExpectMsg<TimerTick>().Elapsed);
        Advance(1000);
        ExpectNothing();
    }

    [Fact]
    public void Timer_that_is_put_off_must_tick_at_its_newest_time_only()
    {
        for (int i = 0; i < 10; i++)
        {
            Start(RaftTimer.Election, i, 100);
            Advance(60);
        }

        ExpectNothing();
        Advance(50);
        Assert.Equal(9, ExpectMsg<TimerTick>().Elapsed.Generation);
        Advance(1000);
        ExpectNothing();
    }

    [Fact]
    public void Timer_that_is_brought_forward_must_tick_earlier()
    {
        Start(RaftTimer.Election, 1, 1000);
        Start(RaftTimer.Election, 2, 50);

        Advance(51);
        Assert.Equal(2, ExpectMsg<TimerTick>().Elapsed.Generation);
        Advance(2000);
        ExpectNothing();
    }

    [Fact]
    public void Stopped_timer_must_not_tick()
    {
        Start(RaftTimer.Heartbeat, 1, 100);
        _election.Tell(new Effect.StopTimer(RaftTimer.Heartbeat));

        Advance(500);
        ExpectNothing();
    }

    [Fact]
    public void Silent_peers_must_be_asked_again_until_the_round_ends()
    {
        _election.Tell(new Effect.BeginVoteRound(Request, [new NodeId(2), new NodeId(3)]));
        _two.ExpectMsg(Request);
        _three.ExpectMsg(Request);

        _election.Tell(new VoteAnswered(new NodeId(2), Request.Term, PreVote: true));
        Advance(251);
        _three.ExpectMsg(Request);

        // An answer to another round says nothing about this one.
        _election.Tell(new VoteAnswered(new NodeId(3), new Term(3), PreVote: true));
        _election.Tell(new VoteAnswered(new NodeId(3), Request.Term, PreVote: false));

        // Less and less often: it may have more to do than it can.
        Advance(251);
        _three.ExpectNoMsg(TimeSpan.Zero);
        Advance(251);
        _three.ExpectMsg(Request);

        _election.Tell(new Effect.EndVoteRound());
        Advance(1000);
        _two.ExpectNoMsg(TimeSpan.Zero);
        _three.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Actor_that_is_made_again_must_go_on_with_timers_and_round()
    {
        Start(RaftTimer.Election, 3, 100);
        Start(RaftTimer.Heartbeat, 4, 100);
        _election.Tell(new Effect.StopTimer(RaftTimer.Heartbeat));
        _election.Tell(new Effect.BeginVoteRound(Request, [new NodeId(2), new NodeId(3)]));
        _election.Tell(new VoteAnswered(new NodeId(2), Request.Term, PreVote: true));
        _two.ExpectMsg(Request);
        _three.ExpectMsg(Request);
        Advance(60);

        Sys.Stop(_election);
        _election = Start();

        _three.ExpectMsg(Request);
        _two.ExpectNoMsg(TimeSpan.Zero);
        Advance(41);
        Assert.Equal(new RaftInput.TimerElapsed(RaftTimer.Election, 3), ExpectMsg<TimerTick>().Elapsed);
        Start(RaftTimer.Heartbeat, 5, 100);
        Advance(101);
        Assert.Equal(5, ExpectMsg<TimerTick>().Elapsed.Generation);
        ExpectNothing();
    }

    private IActorRef Start()
    {
        StreamSettings settings = new RaftSettings(RaftSettings.Reference()).StreamDefaults;
        FrozenDictionary<NodeId, IActorRef> channels = new Dictionary<NodeId, IActorRef> { [new NodeId(2)] = _two, [new NodeId(3)] = _three }.ToFrozenDictionary();
        Props props = Props.Create(() => new ElectionActor(_state, settings, _clock, () => channels)).WithDispatcher(CallingThreadDispatcher.Id);
        return ActorOfAsTestActorRef<UntypedActor>(props, TestActor);
    }

    private void Start(RaftTimer timer, long generation, int milliseconds) =>
        _election.Tell(new Effect.StartTimer(timer, generation, TimeSpan.FromMilliseconds(milliseconds)));

    private void Advance(int milliseconds) => Time.Advance(TimeSpan.FromMilliseconds(milliseconds));

    private void ExpectNothing() => ExpectNoMsg(TimeSpan.Zero);
}
