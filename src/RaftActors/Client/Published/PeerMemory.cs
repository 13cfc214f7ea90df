namespace RaftActors.Internal.Client.Published;

/// <summary>What outlives the actor that speaks with a peer: what the peer has sent already, and what waits for it.</summary>
internal sealed class PeerMemory(long maxQueueBytes)
{
    private volatile Heartbeat? _alive;
    private volatile bool _readsNodeHeartbeats;
    private long _heardAt;

    /// <summary>The latest node heartbeat that has spoken for it, from a node that also does so while the stream is active.</summary>
    public Heartbeat? Alive
    {
        get => _alive;
        set => _alive = value;
    }

    /// <summary>False until it has shown that it is newer than release 0.1.0.</summary>
    public bool ReadsNodeHeartbeats
    {
        get => _readsNodeHeartbeats;
        set => _readsNodeHeartbeats = value;
    }

    /// <summary>When the peer last spoke, from where it belongs; by the clock of the node.</summary>
    public TimeSpan HeardAt
    {
        get => TimeSpan.FromTicks(Volatile.Read(ref _heardAt));
        set => Volatile.Write(ref _heardAt, value.Ticks);
    }

    /// <summary>Proposals that the peer has forwarded.</summary>
    public TokenWindow Proposals { get; } = new();

    /// <summary>Messages of its application.</summary>
    public TokenWindow Messages { get; } = new();

    /// <summary>Messages to it that the transport does not have yet.</summary>
    public ByteBudget Outgoing { get; private set; } = new(maxQueueBytes);

    /// <summary>Messages from it that the application does not have yet.</summary>
    public ByteBudget Incoming { get; private set; } = new(maxQueueBytes);

    /// <summary>What waited in the actor that spoke with the peer is lost.</summary>
    public void RenewOutgoing() => Outgoing = new ByteBudget(maxQueueBytes);

    /// <summary>What waited for the application is lost.</summary>
    public void RenewIncoming() => Incoming = new ByteBudget(maxQueueBytes);

    /// <param name="Term">The peer's term.</param>
    /// <param name="At">When it arrived, less the pauses of this process until then.</param>
    internal sealed record Heartbeat(Term Term, TimeSpan At);
}

/// <summary>Counts bytes that wait, up to a bound. Thread-safe.</summary>
internal sealed class ByteBudget(long limit)
{
    // What a message costs beside its bytes: many empty ones must not be free.
    private const int Overhead = 256;

    private long _used;

    public bool TryReserve(int bytes)
    {
        if (Interlocked.Add(ref _used, bytes + Overhead) <= limit)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    public void Release(int bytes) => Interlocked.Add(ref _used, -(bytes + Overhead));
}
