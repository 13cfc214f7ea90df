using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Dispatch;

/// <summary>
/// A mailbox with two FIFO lanes. All other messages overtake client requests, so votes, acknowledgements, timers and journal confirmations
/// never queue behind data. Requests that are still in it when the actor stops are answered.
/// </summary>
public sealed class TwoLaneMailbox : MailboxType, IProducesMessageQueue<TwoLaneMailbox.TwoLaneQueue>
{
    /// <summary>Created by the actor system from <c>raft-actors.mailboxes.two-lanes</c>.</summary>
    /// <param name="settings">The actor system's settings.</param>
    /// <param name="config">The mailbox's section.</param>
    public TwoLaneMailbox(Settings settings, Config config)
        : base(settings, config)
    {
    }

    /// <inheritdoc/>
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new TwoLaneQueue();

    /// <summary>The queue of one actor.</summary>
    public sealed class TwoLaneQueue : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        /// <summary>All messages that are not from clients, such as votes, acknowledgements and timers. They are dequeued first.</summary>
        private readonly ConcurrentQueue<Envelope> _priorityLane = new();

        /// <summary>
        /// Clients' requests, and the messages that queue behind them. They are dequeued only while the other lane is empty.
        /// </summary>
        private readonly ConcurrentQueue<Envelope> _clientLane = new();

        /// <summary>True if either lane has a message.</summary>
        public bool HasMessages => !_priorityLane.IsEmpty || !_clientLane.IsEmpty;

        /// <summary>The number of messages in both lanes.</summary>
        public int Count => _priorityLane.Count + _clientLane.Count;

        /// <summary>Puts a client's request into the client lane, and any other message into the lane that overtakes it.</summary>
        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            bool isFromClient = envelope.Message is ClientRequest or IBehindClients or Propose or Query or CancelProposal or SessionRequest;
            ConcurrentQueue<Envelope> lane = isFromClient ? _clientLane : _priorityLane;
            lane.Enqueue(envelope);
        }

        /// <summary>
        /// Takes the oldest priority message, or the oldest client request if there is none. Returns false if both lanes are empty.
        /// </summary>
        public bool TryDequeue(out Envelope envelope) => _priorityLane.TryDequeue(out envelope) || _clientLane.TryDequeue(out envelope);

        /// <summary>
        /// Empties the queue of an actor that has stopped. Clients' requests are answered with a failure, so that none waits forever, and
        /// other messages go to dead letters.
        /// </summary>
        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out Envelope envelope))
            {
                switch (envelope.Message)
                {
                    case ClientRequest request:
                        request.AbandonUnserved();
                        break;
                    case Propose or SessionRequest:
                        envelope.Sender.Tell(new ProposalRefused(RequestGate.Closed.Code, RequestGate.Closed.Reason), owner);
                        break;
                    case Query:
                        envelope.Sender.Tell(new ReadFailed(RequestGate.Closed.Reason, NodeId.None, CanRetry: true), owner);
                        break;
                    default:
                        deadletters.Enqueue(owner, envelope);
                        break;
                }
            }
        }
    }
}
