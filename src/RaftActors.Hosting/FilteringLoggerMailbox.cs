using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Event;
using RaftActors.Hosting.Logs;
using RaftActors.Hosting.Starting;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Remoting;

namespace RaftActors.Hosting;

/// <summary>
/// The mailbox of Akka's loggers, with <see cref="PeerLogFilter"/> in front. The logger of <c>AddLoggerFactory</c> ignores log filters,
/// and would write ten warnings a second for as long as a member is down.
/// </summary>
internal sealed class FilteringLoggerMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<FilteringLoggerMailbox.LogQueue>
{
    private bool _hasSeenSystem;

    public static string Setting { get; } =
        $"akka.actor.mailbox.logger-queue.mailbox-type = \"{typeof(FilteringLoggerMailbox).FullName}, RaftActors.Hosting\"";

    public override IMessageQueue Create(IActorRef owner, ActorSystem system)
    {
        // No other code of ours sees the system before its first lines are written, and before remoting starts.
        (Settings.StdoutLogger as HostLogger)?.Attach(system);
        if (!Interlocked.Exchange(ref _hasSeenSystem, true) && Settings.Setup.Get<DependencyResolverSetup>() is { HasValue: true } setup
            && setup.Value.DependencyResolver is ServiceProviderDependencyResolver)
        {
            RemotingStart.Watch((ExtendedActorSystem)system);
        }

        return new LogQueue(Settings);
    }

    internal sealed class LogQueue(Settings settings) : IMessageQueue, ILoggerMessageQueueSemantics
    {
        private readonly UnboundedMessageQueue _queue = new();
        private readonly PeerLogFilter? _filter = PeerLogFilter.Of(settings);

        public bool HasMessages => _queue.HasMessages;

        public int Count => _queue.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            if (envelope.Message is not LogEvent line || _filter?.ShouldKeepMessage(line) != LogFilterDecision.Drop)
            {
                _queue.Enqueue(receiver, envelope);
            }
        }

        public bool TryDequeue(out Envelope envelope) => _queue.TryDequeue(out envelope);

        // As Akka's own mailbox for loggers does, so that the last lines of a system that ends are not lost.
        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out Envelope envelope))
            {
                if (envelope.Message is LogEvent)
                {
                    settings.StdoutLogger.Tell(envelope.Message, envelope.Sender);
                }
            }
        }
    }
}
