using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using RaftActors.Dispatch;

namespace RaftActors.Tests.Shared;

/// <summary>
/// Counts what is put into the mailbox that it wraps, by the types of the actor and of the message. An answer to <c>Ask</c> passes no
/// mailbox, and a message that leaves a stash is not counted again.
/// </summary>
internal sealed class CountingMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<CountingMailbox.CountingQueue>
{
    private static readonly ConcurrentDictionary<Type, ConcurrentDictionary<Type, StrongBox<long>>> ByActor = new();

    private readonly MailboxType _wrapped =
        (MailboxType)Activator.CreateInstance(Type.GetType(config.GetString("wrapped-type"), throwOnError: true)!, settings, config)!;

    /// <summary>Wraps the mailboxes of all actors but the loggers and the one that sends the heartbeats of the node.</summary>
    public static string Hocon => string.Join(
        '\n',
        Wrap<UnboundedMailbox>("akka.actor.default-mailbox"),
        Wrap<UnboundedMailbox>("akka.actor.mailbox.unbounded-queue-based"),
        Wrap<UnboundedDequeBasedMailbox>("akka.actor.mailbox.unbounded-deque-based"),
        Wrap<TwoLaneMailbox>("raft-actors.mailboxes.two-lanes"));

    public static Dictionary<string, long> Counts => ByActor
        .SelectMany(actor => actor.Value.Select(message => (Name: $"{actor.Key.Name} <- {message.Key.Name}", Count: message.Value.Value)))
        .AggregateBy(count => count.Name, 0L, (sum, count) => sum + count.Count).ToDictionary();

    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new CountingQueue(_wrapped.Create(owner, system));

    private static string Wrap<TMailbox>(string path) =>
        $$"""{{path}} { mailbox-type = "{{NameOf<CountingMailbox>()}}", wrapped-type = "{{NameOf<TMailbox>()}}" }""";

    private static string NameOf<T>() => $"{typeof(T).FullName}, {typeof(T).Assembly.GetName().Name}";

    internal sealed class CountingQueue(IMessageQueue wrapped) : IMessageQueue, IUnboundedDequeBasedMessageQueueSemantics
    {
        private ConcurrentDictionary<Type, StrongBox<long>>? _counts;

        public bool HasMessages => wrapped.HasMessages;

        public int Count => wrapped.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            _counts ??= ByActor.GetOrAdd((receiver as ActorRefWithCell)?.Underlying?.Props.Type ?? typeof(ActorBase), _ => new());
            Interlocked.Increment(ref _counts.GetOrAdd(envelope.Message.GetType(), _ => new()).Value);
            wrapped.Enqueue(receiver, envelope);
        }

        public void EnqueueFirst(Envelope envelope) => ((IDequeBasedMessageQueueSemantics)wrapped).EnqueueFirst(envelope);

        public bool TryDequeue(out Envelope envelope) => wrapped.TryDequeue(out envelope);

        public void CleanUp(IActorRef owner, IMessageQueue deadletters) => wrapped.CleanUp(owner, deadletters);
    }
}
