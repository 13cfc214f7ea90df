using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// What one node's folder holds, by the headers of its log files and the names of its whole backups. The methods that read files block.
/// Times are Unix milliseconds.
/// </summary>
internal sealed class NodeFiles(string folder)
{
    /// <summary>
    /// For each series (a folder of numbered log files) that has been read, by its name: the number after that of its last file. It shows
    /// whether files are missing at a series' end, and where to continue when a running node has added some.
    /// </summary>
    private readonly Dictionary<string, int> _nextFileOf = new(StringComparer.Ordinal);

    /// <summary>
    /// The ranges of log files that are missing from a series (a folder of numbered files), from number <c>From</c> up to but excluding
    /// <c>To</c>. <c>NextAt</c> is the time of the file that follows, which tells whether they may just have expired.
    /// </summary>
    private readonly List<(string Series, int From, int To, long NextAt)> _missing = [];

    /// <summary>
    /// While the log files are read in order: the streams that the node was listing as of the last one. A file repeats only what has
    /// changed, so the latest description (row) of each of these streams still holds.
    /// </summary>
    private readonly HashSet<StreamKey> _listed = [];

    /// <summary>
    /// While the log files are read in order: when the last readable one was written, in Unix milliseconds. The streams' latest rows are
    /// known to have held until then.
    /// </summary>
    private long _previousTime;

    /// <summary>
    /// While the log files are read in order: true if one was missing or damaged since the last readable one. It may have replaced the
    /// streams' latest rows, so those are not trusted beyond that last readable file.
    /// </summary>
    private bool _isAfterHole;

    /// <summary>The name of the node's folder, such as <c>node-1-0a1b2c3d</c>.</summary>
    public string Name { get; } = Path.GetFileName(folder);

    /// <summary>The node's ID, as text from the name of its folder.</summary>
    public string Id => Name.Split('-')[1];

    /// <summary>The <see cref="LogHeader.Address"/> of the node's last log file that has one.</summary>
    public string? Address { get; private set; }

    /// <summary>What this node's files hold of each stream.</summary>
    public Dictionary<StreamKey, StreamFiles> Streams { get; } = [];

    /// <summary>
    /// Pairs of a stream and a number that only nodes of the same cluster share, by which node folders are grouped into clusters. The
    /// numbers are the terms of the stream's leaders, and its last saved indexes divided by 65,536. After a restore or a forced recovery,
    /// indexes jump to the new term times 65,536, so that quotient is this term plus one for every 65,536 entries since. A stream that has
    /// had neither gets 0 instead, because no other cluster has its identity.
    /// </summary>
    public HashSet<(StreamKey Stream, long Term)> Terms { get; } = [];

    /// <summary>The names of the node folders that this node's headers list as belonging to its cluster.</summary>
    public HashSet<string> Peers { get; } = new(StringComparer.Ordinal);

    /// <summary>An exception for each log file whose header is damaged, or whose length differs from what its header says.</summary>
    public List<BackupException> Damage { get; } = [];

    /// <summary>The earliest start of a process that the node's log files report.</summary>
    public long Started { get; private set; } = long.MaxValue;

    /// <summary>
    /// The time of the node's first log file in the order of writing. A later file has an earlier time if the clock was set back.
    /// </summary>
    public long FirstTime { get; private set; } = long.MaxValue;

    /// <summary>The latest time of any of the node's log files.</summary>
    public long LastTime { get; private set; }

    /// <summary>The latest time at which a log file has entries, or reports a stream that has a leader; 0 if none does.</summary>
    public long LastActive { get; private set; }

    /// <summary>The shortest retention that any of the node's log files reports, in milliseconds.</summary>
    public long Retention { get; private set; } = long.MaxValue;

    /// <summary>True if a log file of the node describes a stream with more than a placeholder.</summary>
    public bool HasRows => Streams.Values.Any(static stream => stream.IsBackedUp);

    /// <summary>True if this node's log files list another node's folder as a peer, or build on a whole backup in it.</summary>
    public bool Names(string other) => Peers.Contains(other)
        || Streams.Values.SelectMany(static stream => stream.ReferencedWholes.Keys)
            .Any(whole => whole.File?.StartsWith($"{other}/", StringComparison.Ordinal) == true);

    /// <summary>Reads the headers of all the node's log files in order, and lists its whole backups.</summary>
    /// <param name="onSeries">Called before each series with its number of files, for progress and cancellation.</param>
    /// <param name="usesSummaries">False to read each header from its own file, which finds more damage.</param>
    public void Read(Action<int> onSeries, bool usesSummaries)
    {
        foreach ((string series, _, _) in FolderLayout.SeriesIn(folder))
        {
            string path = Path.Combine(folder, series);
            int[] numbers = FolderLayout.FilesIn(path);
            onSeries(numbers.Length);
            ReadSeries(series, numbers, usesSummaries ? SeriesSummary.Read(path) : []);
        }

        InvalidateRowsAfterHole(_previousTime + 1);
        EndRows([.. _listed]);
        ReadWholes();
    }

    /// <summary>
    /// Adds the runs of the log files that have appeared since <see cref="Read"/>, and any new whole backups. On a running cluster, the
    /// folder that was read last may rely on files that the first did not have yet.
    /// </summary>
    /// <param name="known">For each stream, the highest index that any row refers to. Runs that begin after it are ignored.</param>
    public void ReadAddedFiles(Dictionary<StreamKey, long> known)
    {
        foreach ((string series, _, _) in FolderLayout.SeriesIn(folder))
        {
            for (int number = _nextFileOf.GetValueOrDefault(series); ReadFile(series, number, null, known) is not null;)
            {
                number++;
            }
        }

        ReadWholes();
    }

    /// <summary>
    /// The paths of the missing log files that cannot have expired, because the file after them was written since this time.
    /// </summary>
    public IEnumerable<string> MissingSince(long time) =>
        from missing in _missing
        where missing.NextAt >= time
        from number in Enumerable.Range(missing.From, missing.To - missing.From)
        select Path.Combine(folder, missing.Series, FolderLayout.LogFile(number));

    /// <summary>Returns the record of this node's files for a stream, and creates it on first use.</summary>
    private StreamFiles FilesOf(StreamKey key)
    {
        if (!Streams.TryGetValue(key, out StreamFiles? files))
        {
            files = new StreamFiles(this, key);
            Streams[key] = files;
        }

        return files;
    }

    /// <summary>Adds the whole backups in the node's folder that are not known yet to their streams.</summary>
    private void ReadWholes()
    {
        foreach (IGrouping<StreamKey, WholeFile> wholes in FolderLayout.WholesIn(folder).GroupBy(whole => whole.Key))
        {
            FilesOf(wholes.Key).Wholes.AddRange([.. wholes.Except(FilesOf(wholes.Key).Wholes)]);
        }
    }

    /// <summary>
    /// Reads the headers of one series in order, and records the files that are missing from it or from the end of the one before.
    /// </summary>
    /// <param name="series">The name of the series.</param>
    /// <param name="numbers">The numbers of its files, ascending.</param>
    /// <param name="summary">The headers that need not be read from their files, by number.</param>
    private void ReadSeries(string series, int[] numbers, Dictionary<int, StoredHeader> summary)
    {
        int next = 0;
        foreach (int number in numbers)
        {
            LogHeader? header = ReadFile(series, number, summary.GetValueOrDefault(number), null);
            if (number > next)
            {
                _missing.Add((series, next, number, header?.Time ?? long.MaxValue));
                _isAfterHole = true;
            }

            if (header?.Previous is { } previous && _nextFileOf.GetValueOrDefault(previous.Name) < previous.Files)
            {
                _missing.Add((previous.Name, _nextFileOf.GetValueOrDefault(previous.Name), previous.Files, header.Time));
                _isAfterHole = true;
            }

            _isAfterHole |= header is null;
            next = number + 1;
            if (header is not null)
            {
                AddHeader(header);
            }
        }

        _nextFileOf[series] = next;
    }

    /// <summary>
    /// Applies the header of the node's next log file: ends the rows that it replaces, adds its own, and updates the node's times.
    /// </summary>
    private void AddHeader(LogHeader header)
    {
        InvalidateRowsAfterHole(header.Time);
        EndRows(header.Number == 0 ? [.. _listed] : [.. header.Streams.Select(row => row.Key), .. header.Stopped ?? []]);
        foreach (StreamRow row in header.Streams)
        {
            FilesOf(row.Key).AddRow(row, header.Time);
            _listed.Add(row.Key);
            AddTerms(row);
        }

        Peers.UnionWith(header.Peers);
        Address = header.Address ?? Address;
        _previousTime = header.Time;
        Retention = Math.Min(Retention, header.Retention);
        Started = Math.Min(Started, header.Started);
        LastTime = Math.Max(LastTime, header.Time);
        if (Array.Exists(header.Streams, static row => row.Term > 0 || row.Runs is not null))
        {
            LastActive = Math.Max(LastActive, header.Time);
        }

        if (FirstTime == long.MaxValue)
        {
            FirstTime = header.Time;
        }
    }

    /// <summary>
    /// Adds to <see cref="Terms"/> the numbers by which a row identifies its cluster. One is its leader's term, if it has one. The other is
    /// 0 for a stream that has had no restore or forced recovery. Those make the term leap and the indexes jump to that term times 65,536,
    /// and then it is the last saved index divided by 65,536. It is left out while the term has leapt but the log has not.
    /// </summary>
    private void AddTerms(StreamRow row)
    {
        // A placeholder has neither a term nor an index, so it would make a restored stream look like one that was founded.
        if (row.IsPlaceholder)
        {
            return;
        }

        if (row.Term > 0)
        {
            Terms.Add((row.Key, row.Term));
        }

        if (Epochs.IsAfterGap(new LogIndex(row.Chain.End)))
        {
            long indexesPerTerm = Epochs.IndexOf(new Term(1)).Value;
            Terms.Add((row.Key, row.Chain.End / indexesPerTerm));
        }
        else if (!Epochs.IsAfterLeap(new Term(row.Term)))
        {
            Terms.Add((row.Key, 0));
        }
    }

    /// <summary>
    /// If log files before this time were missing or damaged, ends the validity of all rows at the last file that could be read. A row
    /// holds only until the next one, which may have been in those files.
    /// </summary>
    private void InvalidateRowsAfterHole(long until)
    {
        foreach (StreamKey key in _isAfterHole ? _listed : [])
        {
            FilesOf(key).ConfirmRowAt(_previousTime);
            FilesOf(key).MarkUnreadable(until);
        }

        _isAfterHole = false;
    }

    /// <summary>
    /// Records that the latest descriptions (rows) of these streams held until the previous log file, and no longer, because the next file
    /// replaces them or none follows. Streams that the node was not listing are ignored.
    /// </summary>
    private void EndRows(StreamKey[] keys)
    {
        foreach (StreamKey key in keys.Where(_listed.Remove))
        {
            FilesOf(key).ConfirmRowAt(_previousTime);
        }
    }

    /// <summary>
    /// Reads a log file's header, adds its runs to their streams, and records damage. Returns null if the file is gone or its header is
    /// damaged.
    /// </summary>
    /// <param name="series">The name of the file's series.</param>
    /// <param name="number">The file's number.</param>
    /// <param name="summarized">Its header from the series' summary; null to read the file.</param>
    /// <param name="upTo">
    /// For a file that has appeared meanwhile: only runs that begin before these indexes are added. Otherwise null.
    /// </param>
    private LogHeader? ReadFile(string series, int number, StoredHeader? summarized, Dictionary<StreamKey, long>? upTo)
    {
        string path = Path.Combine(folder, series, FolderLayout.LogFile(number));
        try
        {
            if ((summarized ?? LogFile.ReadHeader(Path.Combine(folder, series), number)) is not (var header, var end, var length) stored)
            {
                return null;
            }

            foreach ((StreamKey key, StreamRow.Run run, long offset) in stored.Runs())
            {
                end = offset + run.Length;
                if (end <= length && (upTo is null || run.After < upTo.GetValueOrDefault(key)))
                {
                    FilesOf(key).Runs.Add(new StoredRun(path, offset, run));
                }
            }

            if (end != length)
            {
                Exception cause = end > length ? new EndOfStreamException() : new InvalidDataException("bytes follow its end");
                Damage.Add(LogFile.Unusable(path, cause));
            }

            return header;
        }
        catch (BackupException e)
        {
            if (upTo is null)
            {
                Damage.Add(e);
            }

            return null;
        }
    }
}
