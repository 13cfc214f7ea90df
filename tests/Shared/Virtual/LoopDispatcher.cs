using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using RaftActors.Remoting;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>Runs a dispatcher's actors on the <see cref="EventLoop"/>.</summary>
internal sealed class LoopDispatcher : MessageDispatcherConfigurator
{
    private readonly Queued _dispatcher;

    public LoopDispatcher(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) => _dispatcher = new Queued(this, Machine.Of(prerequisites.Settings.Config)) { Throughput = 8 };

    public override MessageDispatcher Dispatcher() => _dispatcher;

    private sealed class Queued(MessageDispatcherConfigurator configurator, Machine machine) : MessageDispatcher(configurator)
    {
        // When the mailboxes that are held back may run again. A whole mailbox waits, so no message overtakes another.
        private readonly Dictionary<IRunnable, TimeSpan> _heldUntil = [];

        public override void Dispatch(ActorCell cell, Envelope envelope)
        {
            if (envelope.Message is not PeerFrame || machine.FrameDeliveries?.Invoke() is not { } delays || delays is [{ Ticks: 0 }])
            {
                Deliver(cell, envelope);
                return;
            }

            DeliverLater(cell, envelope, delays);
        }

        // A method of its own, because its closure would otherwise be allocated for every message, and count in the budgets.
        private void DeliverLater(ActorCell cell, Envelope envelope, TimeSpan[] delays) =>
            Array.ForEach(delays, delay => EventLoop.Current.After(delay, () => Deliver(cell, envelope)));

        private void Deliver(ActorCell cell, Envelope envelope)
        {
            if (machine.OnMessage?.Invoke(envelope.Message) is { Ticks: > 0 } delay && cell.Mailbox is { } mailbox)
            {
                _heldUntil[mailbox] = EventLoop.Current.Now + delay;
            }

            base.Dispatch(cell, envelope);
        }

        protected override void ExecuteTask(IRunnable run)
        {
            TimeSpan delay = run is not Mailbox ? machine.OnMessage?.Invoke(run) ?? default
                : _heldUntil.Remove(run, out TimeSpan until) ? until - EventLoop.Current.Now
                : default;
            if (delay > TimeSpan.Zero)
            {
                EventLoop.Current.After(delay, () => machine.Run(run));
            }
            else
            {
                machine.Run(run);
            }
        }

        protected override void Shutdown()
        {
        }
    }
}
