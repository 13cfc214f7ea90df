namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The JSON at the start of a log file. Times are Unix milliseconds, by the date of the node that has written it.</summary>
/// <remarks>The first file of a series has a row for each of the node's streams, and the others have the rows that have changed.</remarks>
internal sealed record LogHeader
{
    /// <summary>The file's number within its series, from 0.</summary>
    public required int Number { get; init; }

    /// <summary>When the file was written, in Unix milliseconds. The rows describe their streams as of this time.</summary>
    public required long Time { get; init; }

    /// <summary>When the process that wrote the file started, in Unix milliseconds.</summary>
    public required long Started { get; init; }

    /// <summary>How long the writing node is configured to keep its backups, in milliseconds.</summary>
    public required long Retention { get; init; }

    /// <summary>
    /// The writing node's address in <c>raft-actors.nodes</c>; empty if that does not list it. It is null in the files of releases up to
    /// 0.7.0, which are the only ones that a rehearsal may have written.
    /// </summary>
    public string? Address { get; init; }

    /// <summary>
    /// The names of the node folders that the writing node knows to belong to its cluster. Readers group folders by them.
    /// </summary>
    public required string[] Peers { get; init; }

    /// <summary>
    /// The rows, each of which says what the folder holds of one stream. The first file of a series has one for each of the node's streams,
    /// and later files have only those that have changed.
    /// </summary>
    public required StreamRow[] Streams { get; init; }

    /// <summary>
    /// The streams that the node has stopped since its previous log file, whose earlier rows therefore no longer hold; null for none.
    /// </summary>
    public StreamKey[]? Stopped { get; init; }

    /// <summary>
    /// In the first file of a series: the series before it, so that a restore notices if that lacks files. Otherwise null.
    /// </summary>
    public Series? Previous { get; init; }

    /// <summary>A series of log files, which are numbered from 0 within one folder.</summary>
    /// <param name="Name">The name of its folder.</param>
    /// <param name="Files">How many files it has.</param>
    internal sealed record Series(string Name, int Files);
}
