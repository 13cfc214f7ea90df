using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Compression;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Encodes an append once for all followers. Followers that lack the same entries get the same message object from the core, one after the
/// other, so remembering the latest is enough. Runs in the node's actor.
/// </summary>
internal sealed class SharedAppends(StreamLink link)
{
    /// <summary>The latest append of one batch, with its shared frame; null if there was none, or it could not be shared.</summary>
    private AppendToAll? _latest;

    /// <summary>
    /// Returns what to give a peer's channel for a message of the core. An append's batches are compressed first, if the settings ask for
    /// that. An append of one batch then becomes an <see cref="AppendToAll"/> with a shared frame, if possible. Any other message is
    /// returned itself.
    /// </summary>
    public object Share(PeerMessage message)
    {
        if (message is not AppendEntries append)
        {
            return message;
        }

        // Without an enumerator: this is done for every append.
        for (int i = 0; i < append.Batches.Count; i++)
        {
            BatchPacking.Pack(append.Batches[i], link.Settings);
        }

        if (append.Batches.Count == 1 && !ReferenceEquals(append, _latest?.Append))
        {
            _latest = Encode(append);
        }

        return ReferenceEquals(append, _latest?.Append) ? _latest! : append;
    }

    /// <summary>
    /// Encodes an append of one batch as a frame without a destination, which any follower can be sent. An uncompressed batch is framed in
    /// its own array, without a copy. Null if that array has no room or was framed before, so that each channel has to encode the append.
    /// </summary>
    private AppendToAll? Encode(AppendEntries append)
    {
        PeerFrame? frame = BatchPacking.IsPacked(append.Batches[0])
            ? PeerBody.Encode(append, link.Id, link.Self, NodeId.None, link.Status.Identity, compressed: true)
            : PeerBody.EncodeInPlace(append, link.Id, link.Self, link.Status.Identity);
        return frame is null ? null : new AppendToAll(append, frame);
    }
}
