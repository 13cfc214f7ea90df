namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The header of a log file, and where its runs are.</summary>
/// <param name="Header">The header.</param>
/// <param name="RunsAt">Where the first run begins.</param>
/// <param name="Length">The length of the file.</param>
internal sealed record StoredHeader(LogHeader Header, long RunsAt, long Length)
{
    /// <summary>The runs in the order of the file, each with its offset.</summary>
    public IEnumerable<(StreamKey Stream, StreamRow.Run Run, long Offset)> Runs()
    {
        long offset = RunsAt;
        foreach (StreamRow row in Header.Streams)
        {
            foreach (StreamRow.Run run in row.Runs ?? [])
            {
                yield return (row.Key, run, offset);
                offset += run.Length;
            }
        }
    }
}
