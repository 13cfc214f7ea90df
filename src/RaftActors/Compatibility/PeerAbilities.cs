using RaftActors.Internal.Network.Compression;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Compatibility;

/// <summary>
/// What a peer can read, as it has said or shown since the connection was made: an older version would drop the rest as bad frames.
/// </summary>
/// <param name="TakesUnaddressed">Appends that are addressed to nobody in particular.</param>
/// <param name="ReadsCompressed">Compressed batches and frames.</param>
/// <param name="NamesStream">Its frames name the stream's identity. Such releases also read traces and node heartbeats.</param>
internal readonly record struct PeerAbilities(bool TakesUnaddressed, bool ReadsCompressed, bool NamesStream)
{
    public PeerAbilities After(in PeerFrameHeader header) =>
        this with { NamesStream = NamesStream || header.Identity.Stream != StreamIdentity.Unknown };

    /// <summary>Its answers to appends say what it takes; and who sends something compressed can read it.</summary>
    public PeerAbilities After(PeerMessage message, ReadOnlySpan<byte> body) => message switch
    {
        AppendEntriesReply { Accepted: true } => new(PeerBody.TakesUnaddressed(body), PeerBody.ReadsCompressed(body), NamesStream),
        AppendEntries { Batches: [var first, ..] } when BatchPacking.IsPacked(first) => this with { ReadsCompressed = true },
        _ => this,
    };

    public bool TakesShared(bool isCompressed) => isCompressed ? ReadsCompressed : TakesUnaddressed;
}
