namespace RaftActors.Configuration;

/// <summary>
/// How entries, snapshots and messages between members are compressed. The numeric values appear in journals and on the wire, and never
/// change.
/// </summary>
public enum CompressionAlgorithm : byte
{
    /// <summary>No compression.</summary>
    Off = 0,

    /// <summary>Zstandard: smaller output, but slower.</summary>
    Zstd = 1,

    /// <summary>LZ4: faster.</summary>
    Lz4 = 2,
}
