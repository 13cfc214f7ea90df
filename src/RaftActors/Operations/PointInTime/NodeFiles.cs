using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The headers of all files in one node's folder. The methods that read them block.</summary>
internal sealed class NodeFiles(string folder)
{
    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly List<(string Series, int From, int To, long NextAt)> _absent = [];

    // While the files are read in their order: the streams that have a row, and the time of the previous file.
    private readonly HashSet<StreamKey> _listed = [];
    private long _time;
    private bool _isAfterHole;

    public string Name { get; } = Path.GetFileName(folder);

    /// <summary>The node's ID, as it is in that name.</summary>
    public string Id => Name.Split('-')[1];

    public Dictionary<StreamKey, StreamFiles> Streams { get; } = [];

    /// <summary>
    /// What only nodes of the same cluster have: a stream with the term of its leader, and with the one that its indexes go back to. A
    /// stream that was never restored is listed with 0 instead of that, because no other cluster has its identity.
    /// </summary>
    public HashSet<(StreamKey Stream, long Term)> Terms { get; } = [];

    public HashSet<string> Peers { get; } = new(StringComparer.Ordinal);

    /// <summary>The files whose header is damaged, or which are shorter than it says.</summary>
    public List<BackupException> Damage { get; } = [];

    /// <summary>When the first of its processes has started.</summary>
    public long Started { get; private set; } = long.MaxValue;

    /// <summary>The time of its first file. A later file has an earlier time if the clock was set back.</summary>
    public long FirstTime { get; private set; } = long.MaxValue;

    /// <summary>The time of its latest file.</summary>
    public long LastTime { get; private set; }

    /// <summary>The shortest that it has had, in milliseconds.</summary>
    public long Retention { get; private set; } = long.MaxValue;

    /// <param name="onSeries">Gets the number of files in each.</param>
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

        DoubtAfterHole(_time + 1);
        Close([.. _listed]);
        ReadWholes();
    }

    /// <summary>
    /// Adds the entries of the files that have appeared since <see cref="Read"/>, as far as any row has spoken of them. On a running
    /// cluster, the folder that was read last may rely on files that the first did not have yet.
    /// </summary>
    public void CatchUp(Dictionary<StreamKey, long> known)
    {
        foreach ((string series, _, _) in FolderLayout.SeriesIn(folder))
        {
            for (int number = _counts.GetValueOrDefault(series); ReadFile(series, number, null, known) is not null;)
            {
                number++;
            }
        }

        ReadWholes();
    }

    /// <summary>The log files that must exist, because the file after them was written since this time.</summary>
    public IEnumerable<string> MissingSince(long time) =>
        from absent in _absent
        where absent.NextAt >= time
        from number in Enumerable.Range(absent.From, absent.To - absent.From)
        select Path.Combine(folder, absent.Series, FolderLayout.LogFile(number));

    private StreamFiles Of(StreamKey key) => Streams.TryGetValue(key, out StreamFiles? known) ? known : Streams[key] = new(this, key);

    private void ReadWholes()
    {
        foreach (IGrouping<StreamKey, WholeFile> wholes in FolderLayout.WholesIn(folder).GroupBy(whole => whole.Key))
        {
            Of(wholes.Key).Wholes.AddRange([.. wholes.Except(Of(wholes.Key).Wholes)]);
        }
    }

    private void ReadSeries(string series, int[] numbers, Dictionary<int, StoredHeader> summary)
    {
        int next = 0;
        foreach (int number in numbers)
        {
            LogHeader? header = ReadFile(series, number, summary.GetValueOrDefault(number), null);
            int absent = _absent.Count;
            _absent.AddRange(number > next ? [(series, next, number, header?.Time ?? long.MaxValue)] : []);
            if (header?.Previous is var (name, files) && _counts.GetValueOrDefault(name) is var found && found < files)
            {
                _absent.Add((name, found, files, header.Time));
            }

            _isAfterHole |= header is null || _absent.Count > absent;
            next = number + 1;
            if (header is not null)
            {
                Take(header);
            }
        }

        _counts[series] = next;
    }

    private void Take(LogHeader header)
    {
        DoubtAfterHole(header.Time);
        Close(header.Number == 0 ? [.. _listed] : [.. header.Streams.Select(row => row.Key), .. header.Stopped ?? []]);
        foreach (StreamRow row in header.Streams)
        {
            Of(row.Key).Take(row, header.Time);
            _listed.Add(row.Key);
            Terms.UnionWith(row.Term > 0 ? [(row.Key, row.Term)] : []);
            Terms.UnionWith(Epochs.IsAfterGap(new(row.Chain.End)) ? [(row.Key, row.Chain.End / Epochs.IndexOf(new(1)).Value)] : []);
            Terms.UnionWith(Epochs.IsAfterLeap(new(row.Term)) || Epochs.IsAfterGap(new(row.Chain.End)) ? [] : [(row.Key, 0)]);
        }

        Peers.UnionWith(header.Peers);
        (_time, Retention) = (header.Time, Math.Min(Retention, header.Retention));
        (Started, LastTime) = (Math.Min(Started, header.Started), Math.Max(LastTime, _time));
        FirstTime = FirstTime == long.MaxValue ? _time : FirstTime;
    }

    /// <summary>A row holds until the next one, so after a file that cannot be read, none is known to hold.</summary>
    private void DoubtAfterHole(long until)
    {
        foreach (StreamKey key in _isAfterHole ? _listed : [])
        {
            Of(key).HoldsAt(_time);
            Of(key).Doubt(until);
        }

        _isAfterHole = false;
    }

    /// <summary>The rows of these streams have held until the previous file.</summary>
    private void Close(StreamKey[] keys)
    {
        foreach (StreamKey key in keys.Where(_listed.Remove))
        {
            Of(key).HoldsAt(_time);
        }
    }

    /// <summary>Adds a file's runs, and returns its header; null if it is gone or damaged.</summary>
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
                    Of(key).Runs.Add(new StoredRun(path, offset, run));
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
            Damage.AddRange(upTo is null ? [e] : []);
            return null;
        }
    }
}
