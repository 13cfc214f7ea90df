using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Compression;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>Peers that lack the same entries get the same append, one after the other: it is encoded once.</summary>
internal sealed class SharedAppends(StreamLink link)
{
    private AppendToAll? _latest;

    /// <summary>What the channel to a peer gets for this message: the message, or one frame for all.</summary>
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

    private AppendToAll? Encode(AppendEntries append)
    {
        bool isCompressed = BatchPacking.IsPacked(append.Batches[0]);
        PeerFrame? frame = isCompressed
            ? PeerBody.Encode(append, link.Id, link.Self, NodeId.None, link.Status.Identity, compressed: true)
            : PeerBody.EncodeInPlace(append, link.Id, link.Self, link.Status.Identity);
        return frame is null ? null : new AppendToAll(append, frame, isCompressed);
    }
}
