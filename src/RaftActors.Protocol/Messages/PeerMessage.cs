namespace RaftActors.Protocol;

/// <summary>
/// A Raft message between the members of a stream. Immutable. The frame around it names the sender and the stream (see
/// docs/internals/formats.md).
/// </summary>
/// <param name="Term">The sender's term when it sent the message.</param>
public abstract record PeerMessage(Term Term);

/// <summary>
/// Marks messages that claim nothing about the sender's disk and so may leave at any time.
/// </summary>
internal interface IMayLeaveAtOnce;

/// <summary>
/// Marks messages that vouch for the sender's durable state: votes and acknowledgements. They leave only through the
/// <see cref="DurableOutbox"/>, when that state is on disk.
/// </summary>
internal interface IPromise;
