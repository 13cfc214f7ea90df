using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>Identifies the sender of a peer frame beyond its IDs: which incarnation of the member it is, and of which history.</summary>
/// <param name="Incarnation">
/// Generated whenever the member starts with an empty journal (<see cref="RaftOptions.Incarnation"/>); 0: unknown.
/// </param>
/// <param name="Generation">Which history of the stream the member belongs to; the first one when there was no forced recovery.</param>
internal readonly record struct FrameIdentity(ulong Incarnation, Generation Generation)
{
    /// <summary>
    /// Which stream the member belongs to. It is in the header of every frame.
    /// </summary>
    public StreamIdentity Stream { get; init; }

    /// <summary>The identity of a frame outside the consensus protocol: the sender's stream, without incarnation or generation.</summary>
    public FrameIdentity OfStream => new(0, Generation.First) { Stream = Stream, IsRehearsal = IsRehearsal };

    /// <summary>Incarnation and generation are unknown: the frame does not carry flag 0x40.</summary>
    public bool IsUnknown => Incarnation == 0 && Generation == Generation.First;

    /// <summary>The member belongs to a rehearsal of a restore: the frame carries flag 0x20.</summary>
    internal bool IsRehearsal { get; init; }
}
