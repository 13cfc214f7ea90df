using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Writes the log files of this node, in series of which each is a folder. The methods that touch files block.</summary>
/// <param name="settings">The backup folder.</param>
/// <param name="name">The name of this node's folder in it.</param>
/// <param name="resources">The node's own disks.</param>
internal sealed class SeriesWriter(BackupSettings settings, string name, NodeResources resources)
{
    /// <summary>
    /// The most log files in one series, which is a folder whose first file lists all streams. It is limited because a node that starts
    /// reads the whole newest series of every node.
    /// </summary>
    private const int MaxFiles = 512;

    /// <summary>
    /// A series with fewer log files gets no <see cref="SeriesSummary"/>, because its headers are quickly read one by one.
    /// </summary>
    private const int MinSummarizedFiles = 8;

    /// <summary>
    /// The recent series of this process, oldest first, each with its start on the node's clock. A restore of the newest state may still
    /// need them, so <see cref="FindLoss"/> checks their files.
    /// </summary>
    private readonly List<(LogHeader.Series Series, TimeSpan Began)> _written = [];

    /// <summary>
    /// The series that has this node's latest log file, with its number of files; null if there is none. The first file of the next series
    /// names it, so that a restore notices missing files.
    /// </summary>
    private LogHeader.Series? _previous;

    /// <summary>
    /// The counter in the name of the latest folder of log files (series), such as 7 in <c>log-000007-...</c>; the next gets one more. Null
    /// until the first write has read it from the node's folder.
    /// </summary>
    private int? _seriesCounter;

    /// <summary>True if the latest series may get another file. False at first, and after a failed write or a lost file.</summary>
    private bool _mayAppend;

    /// <summary>The name of this node's folder within the backup folder.</summary>
    public string Name => name;

    /// <summary>The full path of this node's folder.</summary>
    public string Folder { get; } = Path.Combine(settings.Folder, name);

    /// <summary>
    /// True if the next log file begins a new series, because the current one cannot be continued, is full or is too old.
    /// </summary>
    public bool BeginsSeries(TimeSpan now) =>
        !_mayAppend || _written[^1].Series.Files >= MaxFiles || now - _written[^1].Began >= settings.SeriesInterval;

    /// <summary>
    /// Checks that log files which this process has written still exist: the latest one, and before a new series all recent ones. After a
    /// loss, the next file begins a new series.
    /// </summary>
    /// <returns>The path of the series that has lost a file; null if none has. A loss is reported once.</returns>
    public string? FindLoss(TimeSpan now)
    {
        if (_written is not [.., (var last, _)])
        {
            return null;
        }

        string? lost = null;
        if (!File.Exists(Path.Combine(Folder, last.Name, FolderLayout.LogFile(last.Files - 1))))
        {
            lost = last.Name;
        }
        else if (BeginsSeries(now))
        {
            lost = _written.Find(w => now - w.Began < settings.Retention && LacksFiles(w.Series)).Series?.Name;
        }

        if (lost is null)
        {
            return null;
        }

        _written.Clear();
        _mayAppend = false;
        if (!Directory.Exists(Folder))
        {
            // The folder was emptied, so the next series has no predecessor.
            _previous = null;
        }

        return Path.Combine(Folder, lost);

        bool LacksFiles(LogHeader.Series series) => FolderLayout.FilesIn(Path.Combine(Folder, series.Name)).Length < series.Files;
    }

    /// <summary>Writes the next log file durably, in a new series if one is due.</summary>
    /// <param name="header">The file's header. Its number and the previous series are filled in here.</param>
    /// <param name="runs">The bytes of its runs.</param>
    /// <param name="now">The time that <see cref="BeginsSeries"/> was asked with.</param>
    public void Write(LogHeader header, List<byte[]> runs, TimeSpan now)
    {
        _seriesCounter ??= Resume();
        bool begins = BeginsSeries(now);
        (LogHeader.Series series, TimeSpan began) =
            begins ? (new(FolderLayout.NewSeries(_seriesCounter.Value + 1, header.Time), 0), now) : _written[^1];

        // After a failure, a file with this number may exist or not.
        _mayAppend = false;
        using PartialFile file = new(Folder, resources);
        file.Write(LogFile.Encode(header with { Number = series.Files, Previous = begins ? _previous : null }));
        runs.ForEach(run => file.Write(run));
        if (begins)
        {
            _seriesCounter++;
        }

        file.Publish(Path.Combine(Folder, series.Name, FolderLayout.LogFile(series.Files)));
        _written.RemoveAll(w => w.Series == series || now - w.Began > 2 * settings.WholeInterval);
        _previous = series with { Files = series.Files + 1 };
        _written.Add((_previous, began));
        _mayAppend = true;
    }

    /// <summary>
    /// Writes the <see cref="SeriesSummary"/> of each series that has ended and lacks one. It may run concurrently with the other methods.
    /// </summary>
    public void Summarize()
    {
        foreach (string series in FolderLayout.SeriesIn(Folder).SkipLast(1).Select(series => Path.Combine(Folder, series.Name)))
        {
            if (!File.Exists(SeriesSummary.PathIn(series)) && FolderLayout.FilesIn(series).Length >= MinSummarizedFiles)
            {
                using PartialFile file = new(Folder, resources);
                file.Write(SeriesSummary.Encode(series));
                file.Publish(SeriesSummary.PathIn(series));
            }
        }
    }

    /// <summary>
    /// Takes over the folder from an earlier process: deletes its unfinished files, and finds its last series that has a file.
    /// </summary>
    /// <returns>The counter of the folder's last series; 0 if it has none.</returns>
    private int Resume()
    {
        foreach (string partial in FolderLayout.PartialsIn(Folder))
        {
            File.Delete(partial);
        }

        (string Name, int Counter, long)[] all = FolderLayout.SeriesIn(Folder);
        _previous = Enumerable.Reverse(all)
            .Select(one => new LogHeader.Series(one.Name, FolderLayout.FilesIn(Path.Combine(Folder, one.Name)).LastOrDefault(-1) + 1))
            .FirstOrDefault(series => series.Files > 0);
        return all is [.., var last] ? last.Counter : 0;
    }
}
