using RaftActors.Internal.Configuration;
using RaftActors.Internal.Operations.BackupFolder;
using ZstdSharp;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// One pass that reads this node's files in the backup folder, newest first, and finds the damaged ones. It works in small steps, so that
/// its caller sets the rate. Not thread-safe.
/// </summary>
internal sealed class FolderAudit : IDisposable
{
    /// <summary>About how many bytes one <see cref="Step"/> reads, which limits the audit's load on the folder.</summary>
    private const int StepBytes = 4 << 20;

    /// <summary>
    /// What each opened file counts against a step's budget: on a network file system, opening costs about as much as reading this.
    /// </summary>
    private const int BytesPerFile = 128 << 10;

    /// <summary>The files that this pass checks: the whole backups, and then the log files. They are listed as the pass proceeds.</summary>
    private readonly IEnumerator<AuditedFile> _files;

    /// <summary>
    /// The progress through the file that is being verified: each move checks one more part, and yields its size in bytes. Null between
    /// files.
    /// </summary>
    private IEnumerator<int>? _reading;

    /// <summary>Prepares a pass. No file is read before the first <see cref="Step"/>.</summary>
    /// <param name="settings">The backup folder.</param>
    /// <param name="node">This node's folder in it.</param>
    /// <param name="adopted">Whole backups in the folders of other nodes, which this one's streams rely on.</param>
    /// <param name="now">The date, in Unix milliseconds.</param>
    public FolderAudit(BackupSettings settings, string node, WholeFile[] adopted, long now) =>
        _files = WholesToAudit(node, adopted)
            .Concat(LogsToAudit(node, now, oldest: now - (long)settings.ErasedAfter.TotalMilliseconds))
            .GetEnumerator();

    /// <summary>Checks the next few megabytes, and adds the damaged files to <paramref name="found"/>. It blocks.</summary>
    /// <returns>False once all files have been checked.</returns>
    public bool Step(List<Damage> found)
    {
        for (int left = StepBytes; left > 0;)
        {
            if (_reading is null)
            {
                if (!_files.MoveNext())
                {
                    return false;
                }

                _reading = _files.Current.Read.GetEnumerator();
                left -= BytesPerFile;
            }

            left -= ReadNextPart(_reading, _files.Current, found);
        }

        return true;
    }

    /// <summary>Closes the file that is being checked, and ends the listing of files.</summary>
    public void Dispose()
    {
        _reading?.Dispose();
        _files.Dispose();
    }

    /// <summary>Lists the whole backups in this node's folder and those of other nodes that it relies on, newest first.</summary>
    private static IEnumerable<AuditedFile> WholesToAudit(string node, WholeFile[] adopted)
    {
        foreach (WholeFile whole in FolderLayout.WholesIn(node).Concat(adopted).OrderByDescending(static whole => whole.Time))
        {
            yield return new(whole.Path, whole.Time, [whole.Key], whole.Check());
        }
    }

    /// <summary>
    /// Lists this node's log files, newest first. It leaves out the series that ended before <paramref name="oldest"/>, which no restore
    /// needs. A file whose header cannot be read gets the end of its series as its time.
    /// </summary>
    private static IEnumerable<AuditedFile> LogsToAudit(string node, long now, long oldest)
    {
        long end = now;
        foreach ((string name, _, long began) in Enumerable.Reverse(FolderLayout.SeriesIn(node)))
        {
            string series = Path.Combine(node, name);
            foreach (int number in end < oldest ? [] : FolderLayout.FilesIn(series).OrderDescending().ToArray())
            {
                string path = Path.Combine(series, FolderLayout.LogFile(number));
                yield return LogFile.TryReadHeader(series, number) is { } stored
                    ? new(path, stored.Header.Time, [.. stored.Runs().Select(static run => run.Stream)], LogFile.CheckRuns(path, stored))
                    : new(path, end, null, ReadHeader(series, number));
            }

            end = began;
        }
    }

    /// <summary>
    /// The check for a log file whose header was unreadable: it reads the header again when enumerated, to throw the reason.
    /// </summary>
    private static IEnumerable<int> ReadHeader(string series, int number)
    {
        yield return (int)(LogFile.ReadHeader(series, number)?.RunsAt ?? 0);
    }

    /// <summary>
    /// Checks the next part of the current file, and returns its size in bytes. At the file's end or at damage, which it adds to
    /// <paramref name="found"/>, it closes the file and returns 0.
    /// </summary>
    private int ReadNextPart(IEnumerator<int> reading, AuditedFile file, List<Damage> found)
    {
        try
        {
            if (reading.MoveNext())
            {
                return reading.Current;
            }
        }
        catch (Exception e) when (e is BackupException or IOException or InvalidDataException or ZstdException)
        {
            // The retention may have deleted it, or the whole folder may be out of reach.
            if (File.Exists(file.Path))
            {
                found.Add(new(file.Path, file.Time, file.Streams, LogFile.Unusable(file.Path, e).Message));
            }
        }

        reading.Dispose();
        _reading = null;
        return 0;
    }

    /// <summary>A damaged file that an audit has found.</summary>
    /// <param name="Path">The file.</param>
    /// <param name="Time">When the file was written, in Unix milliseconds. A restore from a later whole backup does not need it.</param>
    /// <param name="Streams">The streams that it has data of; null if that is not known.</param>
    /// <param name="Reason">A sentence that names the file.</param>
    internal sealed record Damage(string Path, long Time, StreamKey[]? Streams, string Reason);

    /// <summary>A file to check.</summary>
    /// <param name="Path">The file.</param>
    /// <param name="Time">When it was written, in Unix milliseconds.</param>
    /// <param name="Streams">The streams that it has data of; null if that is not known.</param>
    /// <param name="Read">Checks the file part by part, yields the bytes of each, and throws at damage.</param>
    private sealed record AuditedFile(string Path, long Time, StreamKey[]? Streams, IEnumerable<int> Read);
}
