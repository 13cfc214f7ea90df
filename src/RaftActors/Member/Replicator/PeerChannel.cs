using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// The actor reference through which a <see cref="ReplicatorActor"/> is reached. While that actor is idle, small appends and their replies
/// bypass it: the node's thread sends them to the transport, and the supervisor's thread decodes them for the node. Everything else goes to
/// the replicator's mailbox.
/// </summary>
/// <remarks>Nothing overtakes a message in that mailbox, so each sender's order is kept. Thread-safe.</remarks>
internal sealed class PeerChannel : MinimalActorRef
{
    /// <summary>The local member's stream, whose ids and identity go into outgoing frames, and are checked in incoming ones.</summary>
    private readonly StreamLink _link;

    /// <summary>The member that this channel leads to.</summary>
    private readonly NodeId _peer;

    /// <summary>What all streams of this node share: here the clock, the frame size limit and the traffic counters.</summary>
    private readonly NodeEnvironment _environment;

    /// <summary>The node's actor, which gets the peer's messages that bypass the replicator.</summary>
    private readonly IActorRef _node;

    /// <summary>The shared record of the peer, in which a bypassing frame notes when the peer was last heard.</summary>
    private readonly PeerMemory _memory;

    /// <summary>
    /// The connection for the appends and replies that bypass the replicator, which only the node's actor sends. A connection belongs to
    /// one actor, so this is not the replicator's own.
    /// </summary>
    private readonly IPeerConnection _connection;

    /// <summary>
    /// What must hold for appends and their replies to bypass the replicator actor: the peer's known formats, sender and process. The
    /// replicator sets it after each message. Null while everything has to go through its mailbox.
    /// </summary>
    private volatile Bypass? _bypass;

    /// <summary>
    /// How many messages this channel has put into the replicator's mailbox that are not handled yet. Messages may bypass the replicator
    /// only while this is 0, which keeps their order.
    /// </summary>
    private int _queued;

    /// <summary>Connects to the peer, and starts the replicator that this channel stands for.</summary>
    /// <param name="link">The stream.</param>
    /// <param name="peer">The other member, with its address.</param>
    /// <param name="environment">What the streams of this node share.</param>
    /// <param name="node">The node's actor, which gets what the peer sends.</param>
    /// <param name="start">Starts an actor with these props as a child of the node.</param>
    public PeerChannel(StreamLink link, Member peer, NodeEnvironment environment, IActorRef node, Func<Props, IActorRef> start)
    {
        _link = link;
        _peer = peer.Id;
        _environment = environment;
        _node = node;
        _memory = link.Status.Peer(peer.Id);
        _connection = environment.Transport.Connect(peer.Address);
        Replicator = start(ReplicatorActor.Props(link, peer, environment, this));
    }

    /// <summary>
    /// The <see cref="ReplicatorActor"/> itself. The node needs it to stop the actor; messages go through this channel, to keep their
    /// order.
    /// </summary>
    public IActorRef Replicator { get; }

    /// <summary>
    /// The replicator's path, because this reference stands for that actor. The node matches a replicator's reports to its channel by this
    /// path.
    /// </summary>
    public override ActorPath Path => Replicator.Path;

    /// <summary>The replicator's provider. Akka requires one of every actor reference.</summary>
    public override IActorRefProvider Provider => ((IInternalActorRef)Replicator).Provider;

    /// <summary>
    /// The largest frame that is encoded or decoded on the sender's thread. Larger ones are copied and verified by the replicator, so that
    /// they delay no other peer or stream.
    /// </summary>
    private int MaxBypassBytes => Math.Min(FrameBundler.MaxBytes, _environment.MaxFrameBytes / 2);

    /// <summary>
    /// Lets appends and their replies bypass the replicator actor as long as these facts about the peer hold, or with null sends everything
    /// through its mailbox. The replicator calls it after each message.
    /// </summary>
    public void Allow(Bypass? bypass) => _bypass = bypass;

    /// <summary>
    /// Counts one <see cref="Queued"/> message as handled. Called by the replicator; when none is left, messages may bypass it again.
    /// </summary>
    public void OnHandled() => Interlocked.Decrement(ref _queued);

    /// <summary>
    /// Implements <c>Tell</c> for this reference: handles the message on the calling thread if it may bypass the replicator, and otherwise
    /// queues it in the replicator's mailbox.
    /// </summary>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (!TryBypass(message, sender))
        {
            Interlocked.Increment(ref _queued);
            Replicator.Tell(new Queued(message), sender);
        }
    }

    /// <summary>
    /// Sends or receives a message without the replicator, if that allows it and has no queued message that this one would overtake.
    /// </summary>
    /// <returns>False if the replicator has to handle the message.</returns>
    private bool TryBypass(object message, IActorRef sender)
    {
        if (Volatile.Read(ref _queued) != 0 || _bypass is not { } bypass)
        {
            return false;
        }

        return message is InboundFrame inbound ? TryReceive(inbound.Frame, sender, bypass) : TrySend(message, bypass);
    }

    /// <summary>Encodes an append or a reply to one, and gives it straight to the transport, on the node's thread.</summary>
    /// <returns>False if the replicator has to send it: it is of another type, is too large, or the transport has thrown.</returns>
    private bool TrySend(object message, Bypass bypass)
    {
        PeerFrame? frame = message switch
        {
            AppendToAll shared => shared.Frame,
            AppendEntries append when IsSmall(append) =>
                PeerBody.Encode(append, _link.Id, _link.Self, _peer, _link.Status.Identity, compressed: true),
            AppendEntriesReply reply =>
                PeerBody.EncodeWithAbilities(reply, _link.Id, _link.Self, _peer, _link.Status.Identity, bypass.OwnRun),
            _ => null,
        };
        if (frame is null || frame.Bytes.Length > _environment.MaxFrameBytes)
        {
            return false;
        }

        try
        {
            _connection.Send(frame);
        }
        catch (Exception)
        {
            // The replicator tries again. A transport that throws restarts that actor, not the node.
            return false;
        }

        _environment.Traffic.Sent(frame.Bytes.Length);
        return true;
    }

    /// <summary>True if an append's entries are small enough to be encoded on the node's thread.</summary>
    private bool IsSmall(AppendEntries append)
    {
        long bytes = 0;
        for (int i = 0; i < append.Batches.Count; i++)
        {
            bytes += append.Batches[i].Encoded.Length;
        }

        return bytes <= MaxBypassBytes;
    }

    /// <summary>Decodes a small append or a reply to one on the supervisor's thread, and passes it straight to the node.</summary>
    /// <returns>
    /// False if the replicator has to handle the frame: it is of another type, large or invalid, or says something new about the peer.
    /// </returns>
    private bool TryReceive(PeerFrame frame, IActorRef sender, Bypass bypass)
    {
        bool isAppendOrReply = frame.Bytes.Span is [_, (byte)PeerFrameType.AppendEntries or (byte)PeerFrameType.AppendEntriesReply, ..];
        if (!isAppendOrReply || frame.Bytes.Length > MaxBypassBytes || !bypass.Sender.Equals(sender))
        {
            return false;
        }

        if (!PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _)
            || !header.IsBetween(_link.Id, _peer, _link.Self)
            || !PeerBody.TryDecode(header, body, out PeerMessage? message, out _, _environment.MaxFrameBytes))
        {
            return false;
        }

        bool isOfOtherRun = message is AppendEntriesReply { Accepted: true }
            && bypass.PeerRun != (header.Term, PeerBody.SenderRunOf(body.Span));
        if (isOfOtherRun)
        {
            return false;
        }

        _memory.HeardAt = _environment.Clock.Now;
        _node.Tell(header.ToInput(message), Replicator);
        return true;
    }

    /// <summary>
    /// What the replicator knows about an open connection. An incoming frame may bypass the replicator only if it changes none of this.
    /// </summary>
    /// <param name="Sender">The sender of the peer's latest frame, which was verified to be at the peer's address.</param>
    /// <param name="PeerRun">The term and run number of the peer's latest accepted reply. The run changes when the peer restarts.</param>
    /// <param name="OwnRun">The run number that this member's replies carry.</param>
    internal sealed record Bypass(IActorRef Sender, (Term Term, int Run) PeerRun, int OwnRun);

    /// <summary>
    /// Wraps a message that this channel has put into the replicator's mailbox, so that the replicator reports when it has handled it.
    /// </summary>
    internal sealed record Queued(object Message) : IDeadLetterSuppression, INoSerializationVerificationNeeded;
}
