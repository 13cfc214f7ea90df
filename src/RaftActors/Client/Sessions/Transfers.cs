using System.Diagnostics.CodeAnalysis;
using RaftActors.Configuration;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// One end of the large payloads between a client process and a node. They travel as <see cref="Fragments"/>, each
/// in a batch of its own, and the other end acknowledges every fragment. Nothing is repeated here: a gap ends in silence.
/// </summary>
/// <param name="settings">The limits.</param>
/// <param name="room">The bytes of a payload in one fragment.</param>
/// <param name="transmit">Sends a batch.</param>
internal sealed class Transfers<TBatch>(RemotingSettings settings, int room, Action<TBatch> transmit)
{
    private const int SizeClasses = OutgoingFrames<TBatch>.SizeClasses;

    // A payload that its sender has stopped stays until its call ends, and must not displace one that is still arriving.
    private readonly FragmentAssembler _incoming = new(settings.MaxMessageBytes, maxUnfinished: 2 * SizeClasses);
    private readonly HashSet<long> _sending = [];
    private long _outgoingBytes;

    /// <summary>When a fragment last arrived or was acknowledged, or began to be sent without any waiting before it.</summary>
    public TimeSpan ProgressAt { get; private set; }

    public bool AreWaiting => Outgoing.AreWaiting;

    /// <summary>What it keeps in memory.</summary>
    public long Bytes => _outgoingBytes + _incoming.Bytes;

    // The window opens only where the progress has just been noted.
    private OutgoingFrames<TBatch> Outgoing =>
        field ??= new(new FragmentWindow(1, settings.FragmentsInFlight), transmit, () => ProgressAt, SizeClasses);

    /// <summary>Sends a batch without fragments, behind the payloads that keep their order. False if it has to wait for those.</summary>
    public bool Send(TBatch batch) => Outgoing.Send(batch, FrameLane.Forward);

    /// <param name="token">That of the request.</param>
    /// <param name="payload">The command, query, result or answer.</param>
    /// <param name="keepsOrder">No later batch may overtake it.</param>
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

    /// <summary>A fragment has arrived that nobody wants.</summary>
    public void Skip(TimeSpan now) => ProgressAt = now;

    public void StopSending(long token) => _sending.Remove(token);

    public void Forget(long token)
    {
        _sending.Remove(token);
        _incoming.Drop((ulong)token);
    }

    /// <summary>Gives up what waits to be sent, and opens the window again.</summary>
    public void Reset() => Outgoing.Clear();
}

internal static class Transfers
{
    /// <summary>Without progress for this long, fragments or their acknowledgements were lost, although no connection was.</summary>
    public static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(10);
}
