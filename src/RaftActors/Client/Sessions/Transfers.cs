using System.Diagnostics.CodeAnalysis;
using RaftActors.Configuration;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Sends and receives the large payloads at one end of the link between a client process and a node. They travel as
/// <see cref="Fragments"/>, each in a batch of its own, and the other end acknowledges every fragment. Nothing is repeated here: after a
/// lost fragment, the attempt times out.
/// </summary>
/// <param name="settings">The limits.</param>
/// <param name="room">The bytes of a payload in one fragment.</param>
/// <param name="transmit">Sends a batch.</param>
internal sealed class Transfers<TBatch>(RemotingSettings settings, int room, Action<TBatch> transmit)
{
    /// <summary>
    /// The number of classes into which a sender sorts large payloads by size, so that small ones do not wait behind large ones. The limit
    /// on partly received payloads is derived from it.
    /// </summary>
    private const int SizeClasses = OutgoingFrames<TBatch>.SizeClasses;

    /// <summary>
    /// Reassembles incoming payloads. It has room for two for each size class: a payload that its sender has stopped stays until its call
    /// ends, and must not displace one that is still arriving.
    /// </summary>
    private readonly FragmentAssembler _incoming = new(settings.MaxMessageBytes, maxUnfinished: 2 * SizeClasses);

    /// <summary>
    /// The tokens (request ids) of the large payloads that are being sent. Removing a token stops its remaining fragments.
    /// </summary>
    private readonly HashSet<long> _sending = [];

    /// <summary>The total size of the payloads that are queued or being sent.</summary>
    private long _outgoingBytes;

    /// <summary>
    /// When the transfers last made progress: a fragment arrived or was acknowledged, or a payload was queued while none was waiting.
    /// Timeouts count from then.
    /// </summary>
    public TimeSpan ProgressAt { get; private set; }

    /// <summary>True if outgoing fragments are queued, because as many as the window allows are sent and not acknowledged yet.</summary>
    public bool AreWaiting => Outgoing.AreWaiting;

    /// <summary>The bytes of outgoing and partly received payloads that this link keeps in memory.</summary>
    public long Bytes => _outgoingBytes + _incoming.Bytes;

    /// <summary>
    /// The queue of outgoing batches and fragments with its congestion window, created on first use. <see cref="ProgressAt"/> serves as its
    /// clock, because it is updated just before the window can open.
    /// </summary>
    private OutgoingFrames<TBatch> Outgoing =>
        field ??= new(new FragmentWindow(1, settings.FragmentsInFlight), transmit, () => ProgressAt, SizeClasses);

    /// <summary>
    /// Sends a batch that needs no fragments. Returns true if it has left at once, and false if it waits behind a large payload that no
    /// later batch may overtake.
    /// </summary>
    public bool Send(TBatch batch) => Outgoing.Send(batch, FrameLane.Forward);

    /// <summary>Queues a large payload, whose fragments are created and sent as the window allows.</summary>
    /// <param name="token">The token of the request that the payload belongs to.</param>
    /// <param name="payload">The command, query, result or answer.</param>
    /// <param name="keepsOrder">True if no later batch may overtake the payload.</param>
    /// <param name="wrap">Makes the batch for the body of one fragment.</param>
    /// <param name="now">The time.</param>
    public void Send(long token, ReadOnlyMemory<byte> payload, bool keepsOrder, Func<byte[], TBatch> wrap, TimeSpan now)
    {
        ProgressAt = AreWaiting ? ProgressAt : now;
        _sending.Add(token);
        _outgoingBytes += payload.Length;
        IEnumerable<byte[]> bodies = Fragments.Bodies(payload, room, (ulong)token).TakeWhile(_ => _sending.Contains(token));
        Outgoing.SendFragments(bodies.Select(wrap), keepsOrder ? FrameLane.Forward : FrameLane.BySize, OnDone, payload.Length);

        void OnDone()
        {
            _sending.Remove(token);
            _outgoingBytes -= payload.Length;
        }
    }

    /// <summary>Records that the other end has acknowledged a fragment, which may let further ones leave.</summary>
    public void OnAcknowledged(TimeSpan now)
    {
        ProgressAt = now;
        Outgoing.OnFragmentReceived();
    }

    /// <inheritdoc cref="FragmentAssembler.TryAdd"/>
    public bool TryAdd(ReadOnlySpan<byte> body, TimeSpan now, out byte[]? whole, [NotNullWhen(false)] out string? error)
    {
        ProgressAt = now;
        return _incoming.TryAdd(body, out whole, out error);
    }

    /// <summary>
    /// Records the arrival of a fragment that is not wanted. It still counts as progress, so that the calls whose payloads are queued
    /// behind it do not time out.
    /// </summary>
    public void Skip(TimeSpan now) => ProgressAt = now;

    /// <summary>Stops sending the remaining fragments of this request's payload.</summary>
    public void StopSending(long token) => _sending.Remove(token);

    /// <summary>Stops sending this request's payload, and drops what has been received for it.</summary>
    public void Forget(long token)
    {
        _sending.Remove(token);
        _incoming.Drop((ulong)token);
    }

    /// <summary>
    /// Drops everything that waits to be sent, and forgets the unacknowledged fragments. Called when their acknowledgements will not come.
    /// </summary>
    public void Reset() => Outgoing.Clear();
}

/// <summary>The constants of <see cref="Transfers{TBatch}"/>.</summary>
internal static class Transfers
{
    /// <summary>
    /// After this long without progress, fragments or their acknowledgements count as lost, even if the connection is still up.
    /// </summary>
    public static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(10);
}
