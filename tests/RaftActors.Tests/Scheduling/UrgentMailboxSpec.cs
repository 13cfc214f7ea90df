using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Members;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Tests.Scheduling;

[Trait("Tier", "Quick")]
public sealed class UrgentMailboxSpec() : Akka.TestKit.Xunit2.TestKit(
    Akka.Configuration.ConfigurationFactory.ParseString($"{HoconNames.Consensus}.max-threads = 1").WithFallback(RaftSettings.Reference()))
{
    [Fact]
    public void Its_actor_must_run_while_all_consensus_threads_are_busy()
    {
        Props props = ActorProps.Of(() => new Runner()).WithDispatcher(HoconNames.Consensus);
        IActorRef urgent = Sys.ActorOf(props.WithMailbox(HoconNames.Urgent));
        TaskCompletionSource ran = new(TaskCreationOptions.RunContinuationsAsynchronously);

        Sys.ActorOf(props).Tell(new Action(() =>
        {
            urgent.Tell(new Action(ran.SetResult));
            TestActor.Tell(ran.Task.Wait(TimeSpan.FromSeconds(30)));
        }));

        ExpectMsg(true, TimeSpan.FromMinutes(1));
    }

    private sealed class Runner : UntypedActor
    {
        protected override void OnReceive(object message) => ((Action)message)();
    }
}
