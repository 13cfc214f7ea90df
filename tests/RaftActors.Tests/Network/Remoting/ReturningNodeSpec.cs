using Akka.Actor;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>A node that comes back as a new process while the others try to reach it.</summary>
public sealed class ReturningNodeSpec
{
    private const int Returns = 40;

    /// <summary>
    /// With <c>akka.remote.use-passive-connections</c>, one of some sixty returns left the new process deaf for good: it went on reading
    /// from a connection that the other side had forgotten.
    /// </summary>
    [Fact]
    public async Task Node_that_comes_back_must_hear_the_others_every_time()
    {
        await using InProcessCluster cluster = new(2);
        ActorSystem stays = Start(cluster, 1);
        for (int i = 0; i < Returns; i++)
        {
            ActorSystem returns = Start(cluster, 2);
            using CancellationTokenSource heard = new();

            // As members do, the one that stayed speaks all the time.
            Task speaking = SpeakAsync(EchoOf(stays, returns), heard.Token);
            await AskAsync(EchoOf(returns, stays));
            await AskAsync(EchoOf(stays, returns));
            await heard.CancelAsync();
            await speaking;
            await cluster.StopAsync(2);
        }
    }

    private static ActorSystem Start(InProcessCluster cluster, int node)
    {
        ActorSystem system = cluster.StartSystem(node, "akka.remote.retry-gate-closed-for = 50 ms", MemberSystem.Setup);
        system.ActorOf(Props.Create<Echo>(), "echo");
        return system;
    }

    private static ActorSelection EchoOf(ActorSystem from, ActorSystem of) =>
        from.ActorSelection(new RootActorPath(((ExtendedActorSystem)of).Provider.DefaultAddress) / "user" / "echo");

    private static async Task SpeakAsync(ActorSelection to, CancellationToken until)
    {
        while (!until.IsCancellationRequested)
        {
            to.Tell("heartbeat", ActorRefs.NoSender);
            await Task.Delay(1, CancellationToken.None);
        }
    }

    // A message may be lost with a connection that was not open yet.
    private static Task<string> AskAsync(ActorSelection echo) =>
        Poll.RetryAsync(() => echo.Ask<string>("there?", TimeSpan.FromMilliseconds(200)), e => e is AskTimeoutException);

    private sealed class Echo : ReceiveActor
    {
        public Echo() => ReceiveAny(message => Sender.Tell(message));
    }
}
