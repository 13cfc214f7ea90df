namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The header of a log file, and where its runs of entries are.</summary>
/// <param name="Header">The header.</param>
/// <param name="RunsAt">The offset of the first run in the file, in bytes.</param>
/// <param name="Length">The length of the file.</param>
internal sealed record StoredHeader(LogHeader Header, long RunsAt, long Length)
{
    /// <summary>
    /// Lists the log file's runs (its compressed blocks of entries) in order, each with its stream and its offset in bytes.
    /// </summary>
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
