namespace RaftActors.Protocol;

/// <summary>What an empty member tells the other founders about the file that it would found the stream with.</summary>
/// <param name="Fingerprint">
/// A hash of the file's content and version, from which the stream's identity is drawn. It is 0 while the file has not been read.
/// </param>
/// <param name="Version">The state machine version that the stream would start with; only for messages.</param>
/// <param name="Rows">How many rows the file has; only for messages.</param>
internal sealed record FoundingFile(ulong Fingerprint, int Version, long Rows)
{
    /// <summary>A file that exists, and whose content is not known yet.</summary>
    public static FoundingFile Unread { get; } = new(0, 0, 0);
}
