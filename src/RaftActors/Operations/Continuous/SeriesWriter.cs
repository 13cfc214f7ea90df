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
    /// <summary>A node that starts reads the newest series of every node.</summary>
    private const int MaxFiles = 512;

    private const int MinSummarizedFiles = 8;

    // The series that the newest state may still need, with the time at which each began.
    private readonly List<(LogHeader.Series Series, TimeSpan Began)> _written = [];
    private LogHeader.Series? _previous;
    private int? _counter;
    private bool _isOpen;

    public string Name => name;

    public string Folder { get; } = Path.Combine(settings.Folder, name);

    /// <summary>The next file is the first of a series.</summary>
    public bool BeginsSeries(TimeSpan now) =>
        !_isOpen || _written[^1].Series.Files >= MaxFiles || now - _written[^1].Began >= settings.SeriesInterval;

    /// <summary>Looks for files of this process that are gone: the latest one, and before a new series all recent ones.</summary>
    /// <returns>The series that has lost one; null if none has. It is reported once.</returns>
    public string? FindLoss(TimeSpan now)
    {
        if (_written is not [.., (var last, _)])
        {
            return null;
        }

        string? lost = !File.Exists(Path.Combine(Folder, last.Name, FolderLayout.LogFile(last.Files - 1))) ? last.Name
            : BeginsSeries(now) ? _written.Find(w => now - w.Began < settings.Retention && LacksFiles(w.Series)).Series?.Name
            : null;
        if (lost is null)
        {
            return null;
        }

        // A folder that was emptied begins anew.
        _written.Clear();
        (_isOpen, _previous) = (false, Directory.Exists(Folder) ? _previous : null);
        return Path.Combine(Folder, lost);

        bool LacksFiles(LogHeader.Series series) => FolderLayout.FilesIn(Path.Combine(Folder, series.Name)).Length < series.Files;
    }

    /// <param name="header">It gets its number here.</param>
    /// <param name="runs">The bytes of its runs.</param>
    /// <param name="now">The time that <see cref="BeginsSeries"/> was asked with.</param>
    public void Write(LogHeader header, List<byte[]> runs, TimeSpan now)
    {
        _counter ??= Resume();
        bool begins = BeginsSeries(now);
        (LogHeader.Series series, TimeSpan began) =
            begins ? (new(FolderLayout.NewSeries(_counter.Value + 1, header.Time), 0), now) : _written[^1];

        // After a failure, a file with this number may exist or not.
        _isOpen = false;
        using PartialFile file = new(Folder, resources);
        file.Write(LogFile.Encode(header with { Number = series.Files, Previous = begins ? _previous : null }));
        runs.ForEach(run => file.Write(run));
        _counter += begins ? 1 : 0;
        file.Publish(Path.Combine(Folder, series.Name, FolderLayout.LogFile(series.Files)));
        _written.RemoveAll(w => w.Series == series || now - w.Began > 2 * settings.WholeInterval);
        _written.Add((_previous = series with { Files = series.Files + 1 }, began));
        _isOpen = true;
    }

    /// <summary>Writes the <see cref="SeriesSummary"/> of each series that has ended and lacks one. It may run beside the others.</summary>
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

    /// <summary>Takes the folder over from an earlier process, and returns the counter of its last series.</summary>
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
