using Akka.Actor;

namespace RaftActors.Remoting;

/// <summary>
/// The transport between the members of streams. Named by <c>raft-actors.remoting.transport</c>; created once per actor system, with a
/// constructor that takes an <see cref="ExtendedActorSystem"/>. A transport may lose, duplicate and reorder frames; it must not change them
/// and need not report anything.
/// </summary>
public interface IPeerTransport
{
    /// <summary>The largest frame that fits into one message of the transport.</summary>
    int MaxFrameBytes { get; }

    /// <summary>Called once, before any connection: frames that arrive go to this actor as <see cref="PeerFrame"/>.</summary>
    /// <param name="receiver">The supervisor, <c>/user/raft</c>. The sender of a frame should be the actor that takes an answer.</param>
    void Start(IActorRef receiver);

    /// <summary>Why this transport can never reach a member at this address; null if it can.</summary>
    /// <param name="address">A member's address, as configured.</param>
    string? WhyNot(string address);

    /// <summary>Opens a connection to one peer. Does not block and does not fail when the peer is down.</summary>
    /// <param name="address">The peer's address, as configured.</param>
    IPeerConnection Connect(string address);

    /// <summary>
    /// Where the sender of a frame can be reached, in a form that <see cref="Connect"/> takes. A member that knows no peers yet uses it to
    /// answer the leader that adds it.
    /// </summary>
    /// <param name="sender">Who sent a frame.</param>
    /// <returns>The address; null when it cannot be determined.</returns>
    string? AddressOf(IActorRef sender) => sender.Path.Address.HasGlobalScope ? sender.Path.Address.ToString() : null;
}

/// <summary>The connection to one peer. Used by one actor.</summary>
public interface IPeerConnection
{
    /// <summary>Sends a frame, or loses it.</summary>
    /// <param name="frame">The frame.</param>
    void Send(PeerFrame frame);

    /// <summary>
    /// Whether a frame that names this peer as its source can have come from it. Node and stream ids are small numbers that other clusters
    /// use too: a frame from elsewhere that merely carries the same ids must not be trusted.
    /// </summary>
    /// <param name="sender">The sender of the frame.</param>
    bool IsPeer(IActorRef sender);

    /// <summary>Subscribes an actor to the connection's state changes, as messages that <see cref="Interpret"/> understands.</summary>
    /// <param name="subscriber">The actor.</param>
    void Subscribe(IActorRef subscriber);

    /// <summary>No more messages to that actor.</summary>
    /// <param name="subscriber">The actor.</param>
    void Unsubscribe(IActorRef subscriber);

    /// <summary>What a message that came through <see cref="Subscribe"/> means for this peer.</summary>
    /// <param name="message">The message.</param>
    PeerConnectionChange Interpret(object message);
}

/// <summary>What happened to the connection to a peer.</summary>
public enum PeerConnectionChange
{
    /// <summary>Nothing that concerns this peer.</summary>
    None = 0,

    /// <summary>It is open.</summary>
    Open = 1,

    /// <summary>It broke; frames in flight are lost.</summary>
    Lost = 2,

    /// <summary>
    /// It broke, and the peer's process seems to have ended. Its followers then do not wait for an election timeout. A wrong report is safe.
    /// </summary>
    Down = 3,
}
