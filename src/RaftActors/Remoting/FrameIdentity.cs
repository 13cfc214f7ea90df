using System.ComponentModel;

namespace RaftActors.Remoting;

/// <summary>Who exactly speaks in a peer frame: ids say which member, this says which life of it.</summary>
/// <param name="Incarnation">Drawn anew whenever the member begins with an empty journal (<see cref="RaftOptions.Incarnation"/>); 0: unknown.</param>
/// <param name="Generation">Which history of the stream the member belongs to; the first one when there was no forced recovery.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct FrameIdentity(ulong Incarnation, Generation Generation)
{
    /// <summary>Which stream the member belongs to; it stands in the header of every frame, where older versions write 0 and do not look.</summary>
    public StreamIdentity Stream { get; init; }

    /// <summary>What a frame says that is not of the protocol: its sender's stream, and nothing about its life.</summary>
    public FrameIdentity OfStream => new(0, Generation.First) { Stream = Stream };

    /// <summary>Nothing is known of the member's life: the frame does not carry flag 0x40.</summary>
    public bool IsUnknown => Incarnation == 0 && Generation == Generation.First;
}
