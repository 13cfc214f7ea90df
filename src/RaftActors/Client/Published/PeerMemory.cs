namespace RaftActors.Internal.Client.Published;

/// <summary>
/// What a member remembers about one peer across restarts of the actor that talks to it: what the peer has sent already, and how many bytes
/// are queued.
/// </summary>
internal sealed class PeerMemory(long maxQueueBytes)
{
    private volatile Heartbeat? _alive;
    private volatile bool _hasSpoken;

    /// <summary>
    /// When something last arrived from the peer, in ticks of this node's clock. It backs <see cref="HeardAt"/> as a number, for volatile
    /// access.
    /// </summary>
    private long _heardAt;

    /// <summary>
    /// The latest sign that the peer runs, and in which term, from a heartbeat that its node sends for all its streams together. It stands
    /// in for the stream's own heartbeats. Null before the first, and if that node sends none while the stream is active.
    /// </summary>
    public Heartbeat? Alive
    {
        get => _alive;
        set => _alive = value;
    }

    /// <summary>
    /// True once the peer itself has sent a frame over the present connection. Until then, another member or none may be at its address,
    /// so it gets only frames whose header names it and their sender, and none that is shared with other peers or streams.
    /// </summary>
    public bool HasSpoken
    {
        get => _hasSpoken;
        set => _hasSpoken = value;
    }

    /// <summary>
    /// When something last arrived from the peer at its expected address, on this node's clock. It tells whether the peer is reachable.
    /// </summary>
    public TimeSpan HeardAt
    {
        get => TimeSpan.FromTicks(Volatile.Read(ref _heardAt));
        set => Volatile.Write(ref _heardAt, value.Ticks);
    }

    /// <summary>The tokens (sequence numbers) of the proposals that the peer has forwarded, to recognize duplicates.</summary>
    public TokenWindow Proposals { get; } = new();

    /// <summary>The tokens (sequence numbers) of the messages that the peer's application has sent, to recognize duplicates.</summary>
    public TokenWindow Messages { get; } = new();

    /// <summary>Limits the bytes of the application's messages to the peer that the transport has not taken yet.</summary>
    public ByteBudget Outgoing { get; private set; } = new(maxQueueBytes);

    /// <summary>Limits the bytes of the peer's messages that this node's application has not taken yet.</summary>
    public ByteBudget Incoming { get; private set; } = new(maxQueueBytes);

    /// <summary>
    /// Replaces <see cref="Outgoing"/> with an unused budget, because the messages that waited in the peer's actor are lost.
    /// </summary>
    public void RenewOutgoing() => Outgoing = new ByteBudget(maxQueueBytes);

    /// <summary>
    /// Replaces <see cref="Incoming"/> with an unused budget, because the messages that waited for the application are lost.
    /// </summary>
    public void RenewIncoming() => Incoming = new ByteBudget(maxQueueBytes);

    /// <summary>A heartbeat of the peer's node which has said that the peer runs.</summary>
    /// <param name="Term">The peer's term.</param>
    /// <param name="At">When it arrived, less the pauses of this process until then.</param>
    internal sealed record Heartbeat(Term Term, TimeSpan At);
}

/// <summary>Counts bytes that wait, up to a bound. Thread-safe.</summary>
internal sealed class ByteBudget(long limit)
{
    /// <summary>The bytes that each message is charged beyond its own, so that many empty ones are not free.</summary>
    private const int Overhead = 256;

    /// <summary>The bytes that are reserved now, including each message's <see cref="Overhead"/>.</summary>
    private long _used;

    /// <summary>Reserves space for a message of this size. Returns false, and reserves nothing, if that would exceed the limit.</summary>
    public bool TryReserve(int bytes)
    {
        if (Interlocked.Add(ref _used, bytes + Overhead) <= limit)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    /// <summary>Frees the space of a message that no longer waits.</summary>
    public void Release(int bytes) => Interlocked.Add(ref _used, -(bytes + Overhead));
}
