using System.ComponentModel;

namespace RaftActors.Configuration;

/// <summary>
/// How entries, snapshots and messages between members are compressed. The numbers stand in journals and on the wire, and never change.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CompressionAlgorithm : byte
{
    /// <summary>Not at all.</summary>
    Off = 0,

    /// <summary>Zstandard: smaller, and takes longer.</summary>
    Zstd = 1,

    /// <summary>LZ4: quick.</summary>
    Lz4 = 2,
}
