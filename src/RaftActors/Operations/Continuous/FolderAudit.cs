using RaftActors.Internal.Configuration;
using RaftActors.Internal.Operations.BackupFolder;
using ZstdSharp;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// One pass that reads this node's files in the backup folder, newest first, and finds those that have rotted. It goes in small steps, so
/// that its caller sets the rate. For one caller at a time.
/// </summary>
internal sealed class FolderAudit : IDisposable
{
    private const int StepBytes = 4 << 20;

    // Opening a file costs a network file system about as much as reading so many bytes.
    private const int BytesPerFile = 128 << 10;

    private readonly IEnumerator<Subject> _subjects;
    private IEnumerator<int>? _reading;

    /// <param name="settings">The backup folder.</param>
    /// <param name="node">This node's folder in it.</param>
    /// <param name="adopted">Whole backups in the folders of other nodes, which this one's streams rely on.</param>
    /// <param name="now">The date.</param>
    public FolderAudit(BackupSettings settings, string node, WholeFile[] adopted, long now) =>
        _subjects = Wholes(node, adopted).Concat(Logs(node, now, now - (long)settings.ErasedAfter.TotalMilliseconds)).GetEnumerator();

    /// <summary>Reads a few megabytes. False once the pass has ended. It blocks.</summary>
    public bool Step(List<Damage> found)
    {
        for (int left = StepBytes; left > 0;)
        {
            if (_reading is null)
            {
                if (!_subjects.MoveNext())
                {
                    return false;
                }

                _reading = _subjects.Current.Read.GetEnumerator();
                left -= BytesPerFile;
            }

            left -= ReadOn(_reading, _subjects.Current, found);
        }

        return true;
    }

    public void Dispose()
    {
        _reading?.Dispose();
        _subjects.Dispose();
    }

    private static IEnumerable<Subject> Wholes(string node, WholeFile[] adopted)
    {
        foreach (WholeFile whole in FolderLayout.WholesIn(node).Concat(adopted).OrderByDescending(static whole => whole.Time))
        {
            yield return new(whole.Path, whole.Time, [whole.Key], whole.Check());
        }
    }

    /// <summary>No moment needs a series that has ended before <paramref name="oldest"/>.</summary>
    private static IEnumerable<Subject> Logs(string node, long now, long oldest)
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

    private static IEnumerable<int> ReadHeader(string series, int number)
    {
        yield return (int)(LogFile.ReadHeader(series, number)?.RunsAt ?? 0);
    }

    private int ReadOn(IEnumerator<int> reading, Subject subject, List<Damage> found)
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
            if (File.Exists(subject.Path))
            {
                found.Add(new(subject.Path, subject.Time, subject.Streams, LogFile.Unusable(subject.Path, e).Message));
            }
        }

        reading.Dispose();
        _reading = null;
        return 0;
    }

    /// <summary>A file that cannot be used.</summary>
    /// <param name="Path">The file.</param>
    /// <param name="Time">A whole backup from after this time does not need it.</param>
    /// <param name="Streams">Those that it has data of; null if that is not known.</param>
    /// <param name="Reason">A sentence that names the file.</param>
    internal sealed record Damage(string Path, long Time, StreamKey[]? Streams, string Reason);

    private sealed record Subject(string Path, long Time, StreamKey[]? Streams, IEnumerable<int> Read);
}
