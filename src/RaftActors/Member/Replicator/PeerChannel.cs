using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Compatibility;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// The reference to a <see cref="ReplicatorActor"/>. Small appends and their replies bypass that actor while it is idle, and has nothing to
/// learn from them: the node sends them to the transport, and the supervisor hands them to the node. Everything else goes to its mailbox.
/// </summary>
/// <remarks>Nothing overtakes a message in that mailbox, so each sender's order is kept. Thread-safe.</remarks>
internal sealed class PeerChannel : MinimalActorRef
{
    private readonly StreamLink _link;
    private readonly NodeId _peer;
    private readonly NodeEnvironment _environment;
    private readonly IActorRef _node;
    private readonly PeerMemory _memory;

    // Only the node sends appends and replies. A connection belongs to one actor, so this is not the replicator's.
    private readonly IPeerConnection _connection;
    private volatile Bypass? _bypass;
    private int _queued;

    /// <param name="link">The stream.</param>
    /// <param name="peer">The other member.</param>
    /// <param name="environment">What the streams share.</param>
    /// <param name="node">Gets what the peer sends.</param>
    /// <param name="start">Starts the replicator.</param>
    public PeerChannel(StreamLink link, Member peer, NodeEnvironment environment, IActorRef node, Func<Props, IActorRef> start)
    {
        (_link, _peer, _environment, _node) = (link, peer.Id, environment, node);
        _memory = link.Status.Peer(peer.Id);
        _connection = environment.Transport.Connect(peer.Address);
        Replicator = start(ReplicatorActor.Props(link, peer, environment, this));
    }

    public IActorRef Replicator { get; }

    public override ActorPath Path => Replicator.Path;

    public override IActorRefProvider Provider => ((IInternalActorRef)Replicator).Provider;

    /// <summary>Larger frames are copied and verified by the replicator, so that they delay no other peer or stream.</summary>
    private int MaxBytes => Math.Min(FrameBundler.MaxBytes, _environment.MaxFrameBytes / 2);

    /// <summary>The replicator says under which conditions it may be bypassed; null while it may not.</summary>
    public void Allow(Bypass? bypass) => _bypass = bypass;

    /// <summary>The replicator has handled a <see cref="Queued"/> message.</summary>
    public void OnHandled() => Interlocked.Decrement(ref _queued);

    protected override void TellInternal(object message, IActorRef sender)
    {
        bool isDone = Volatile.Read(ref _queued) == 0 && _bypass is { } bypass
            && (message is InboundFrame inbound ? TryReceive(inbound.Frame, sender, bypass) : TrySend(message, bypass));
        if (!isDone)
        {
            Interlocked.Increment(ref _queued);
            Replicator.Tell(new Queued(message), sender);
        }
    }

    private bool TrySend(object message, Bypass bypass)
    {
        PeerFrame? frame = message switch
        {
            AppendToAll shared when bypass.Peer.TakesShared(shared.IsCompressed) => shared.Frame,
            AppendEntries append when IsSmall(append) =>
                PeerBody.Encode(append, _link.Id, _link.Self, _peer, _link.Status.Identity, bypass.Peer.ReadsCompressed),
            AppendEntriesReply reply =>
                PeerBody.EncodeTakesUnaddressed(reply, _link.Id, _link.Self, _peer, _link.Status.Identity, bypass.OwnRun),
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

    private bool IsSmall(AppendEntries append)
    {
        long bytes = 0;
        for (int i = 0; i < append.Batches.Count; i++)
        {
            bytes += append.Batches[i].Encoded.Length;
        }

        return bytes <= MaxBytes;
    }

    /// <summary>Whatever is wrong with a frame, or new in it, is left to the replicator.</summary>
    private bool TryReceive(PeerFrame frame, IActorRef sender, Bypass bypass)
    {
        if (frame.Bytes.Span is not [_, (byte)PeerFrameType.AppendEntries or (byte)PeerFrameType.AppendEntriesReply, ..]
            || frame.Bytes.Length > MaxBytes
            || !bypass.Sender.Equals(sender)
            || !PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _)
            || !header.IsBetween(_link.Id, _peer, _link.Self)
            || !PeerBody.TryDecode(header, body, out PeerMessage? message, out _, _environment.MaxFrameBytes)
            || bypass.Peer.After(header).After(message, body.Span) != bypass.Peer
            || (message is AppendEntriesReply { Accepted: true } && bypass.PeerRun != (header.Term, PeerBody.RunOf(body.Span))))
        {
            return false;
        }

        _memory.HeardAt = _environment.Clock.Now;
        _node.Tell(header.ToInput(message), Replicator);
        return true;
    }

    /// <summary>What the replicator knows about an open connection.</summary>
    /// <param name="Peer">What the peer reads.</param>
    /// <param name="Sender">Who has sent its latest frame, verified to be at its address.</param>
    /// <param name="PeerRun">The term and run of its latest reply.</param>
    /// <param name="OwnRun">The run that this member's replies name.</param>
    internal sealed record Bypass(PeerAbilities Peer, IActorRef Sender, (Term Term, int Run) PeerRun, int OwnRun);

    /// <summary>A message that has taken the way through the replicator's mailbox.</summary>
    internal sealed record Queued(object Message) : IDeadLetterSuppression, INoSerializationVerificationNeeded;
}
