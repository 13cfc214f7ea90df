namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The JSON at the start of a log file. Times are Unix milliseconds, by the date of the node that has written it.</summary>
/// <remarks>The first file of a series has a row for each of the node's streams, and the others have the rows that have changed.</remarks>
internal sealed record LogHeader
{
    /// <summary>Its place in its series, from 0.</summary>
    public required int Number { get; init; }

    public required long Time { get; init; }

    /// <summary>When the node's process has started.</summary>
    public required long Started { get; init; }

    /// <summary>In milliseconds.</summary>
    public required long Retention { get; init; }

    /// <summary>The folders of the nodes that are known to belong to the same cluster.</summary>
    public required string[] Peers { get; init; }

    public required StreamRow[] Streams { get; init; }

    /// <summary>The streams that the node has stopped since the previous file; null for none.</summary>
    public StreamKey[]? Stopped { get; init; }

    /// <summary>Only in the first file: the series before this one.</summary>
    public Series? Previous { get; init; }

    /// <param name="Name">The name of its folder.</param>
    /// <param name="Files">How many files it has.</param>
    internal sealed record Series(string Name, int Files);
}
