using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>Streams that start at the same time share one bundler for a node, since only the last one opened is ever switched on.</summary>
[Trait("Tier", "Quick")]
public sealed class ConcurrentConnectSpec
{
    // Nothing is sent, so nobody dials it.
    private const string Node = "127.0.0.1:4000";

    private static Action? _whileOpening;

    [Fact]
    public async Task Connection_to_a_node_must_be_opened_once()
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(
            1, $"akka.actor.default-mailbox.mailbox-type = \"{typeof(HookedMailbox).AssemblyQualifiedName}\"");
        AkkaRemoteTransport transport = new((ExtendedActorSystem)system);
        transport.Start(ActorRefs.Nobody);

        // Messages bypass the mailbox until the actor has started.
        await system.ActorSelection($"/system/{BundleNegotiation.ActorName}").ResolveOne(TimeSpan.FromSeconds(30));
        IPeerConnection? ofSecondStream = null;
        Thread second = new(() => ofSecondStream = transport.Connect(Node));
        int opened = 0;
        _whileOpening = () =>
        {
            if (Interlocked.Increment(ref opened) == 1)
            {
                second.Start();
                SpinWait.SpinUntil(() => (second.ThreadState & (ThreadState.WaitSleepJoin | ThreadState.Stopped)) != 0);
            }
        };

        IPeerConnection ofFirstStream = transport.Connect(Node);
        second.Join();

        Assert.Equal(1, opened);
        Assert.Same(ofFirstStream, ofSecondStream);
    }

    private sealed class HookedMailbox(Settings settings, Config config) : MailboxType(settings, config), IProducesMessageQueue<HookedQueue>
    {
        public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new HookedQueue();
    }

    private sealed class HookedQueue : UnboundedMessageQueue, IMessageQueue
    {
        void IMessageQueue.Enqueue(IActorRef receiver, Envelope envelope)
        {
            if (envelope.Message is MemberWatch.Watch)
            {
                _whileOpening?.Invoke();
            }

            Enqueue(receiver, envelope);
        }
    }
}
