using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Reads every file of a backup folder, and finds those that are missing, truncated or damaged.</summary>
internal static class FolderCheck
{
    /// <summary>
    /// Reads and verifies all saved entries and whole backups, as <c>backup --verify</c> does, and checks that no file is missing. The
    /// unusable files are excluded from the index's histories.
    /// </summary>
    /// <returns>One sentence for each problem; none if the folder is intact.</returns>
    public static async Task<List<string>> RunAsync(FolderIndex index, Action<string?>? onProgress, CancellationToken cancellation)
    {
        List<string> problems = [.. index.Damage.Select(static e => e.Message)];
        foreach (History history in index.Histories)
        {
            StreamFiles[] streams = [.. history.Nodes.SelectMany(static node => node.Streams.Values)];
            int done = 0;
            int all = streams.Sum(static stream => stream.Runs.Count + stream.Wholes.Count);
            HashSet<string> unusable = new(StringComparer.Ordinal);
            foreach (StoredRun run in streams.SelectMany(static stream => stream.Runs))
            {
                await CheckAsync(run.ReadAsync(cancellation)).ConfigureAwait(false);
            }

            foreach (WholeFile whole in streams.SelectMany(static stream => stream.Wholes))
            {
                await CheckAsync(whole.ReadAsync(reader => reader.ReadToEndAsync(cancellation), cancellation)).ConfigureAwait(false);
            }

            history.TryExclude([.. unusable]);
            problems.AddRange(FindMissing(history, streams));

            async Task CheckAsync(Task reading)
            {
                done++;
                onProgress?.Invoke($"verifying part {done} of {all} of history {history.Name}");
                try
                {
                    await reading.ConfigureAwait(false);
                }
                catch (BackupException e) when (e.File is { } path)
                {
                    // Retention may have deleted it meanwhile.
                    bool isFirstReport = unusable.Add(path);
                    if (isFirstReport && File.Exists(path))
                    {
                        problems.Add(e.Message);
                    }
                }
            }
        }

        // Only its catalog knows of a stream whose files are all gone. A cluster that has just begun may not have saved it yet.
        History latest = index.Histories[^1];
        if (problems.Count == 0 && latest.End - latest.Started > Timeline.MaxSilence)
        {
            problems.AddRange(await FindLostStreamsAsync(latest, onProgress, cancellation).ConfigureAwait(false));
        }

        onProgress?.Invoke(null);
        return problems;
    }

    /// <summary>
    /// Plans a restore of the newest state, and returns a sentence for each stream that it would lack and that no longer runs, such as a
    /// tenant whose files are all gone.
    /// </summary>
    private static async Task<string[]> FindLostStreamsAsync(History history, Action<string?>? onProgress, CancellationToken cancellation)
    {
        try
        {
            RestorePoint newest = new(history, new RestoreTarget()) { IsForGapsOnly = true };
            await newest.FindAsync(onProgress, cancellation).ConfigureAwait(false);

            // The gap of a stream that runs is in the listing, and its next whole backup ends it.
            HashSet<StreamId> running = [.. history.Timelines.Where(t => t is { IsRemoved: false, Row.Term: > 0 }).Select(t => t.Id)];
            return
            [
                .. newest.Gaps.Where(gap => !running.Contains(gap.Id))
                    .Select(static gap => $"Stream {gap.Name ?? $"{gap.Id}"} has no newest state: {gap.Reason}."),
            ];
        }
        catch (BackupException e)
        {
            return [e.Message];
        }
    }

    /// <summary>
    /// Returns a sentence for each whole backup, log file or range of entries that the files within the retention refer to, and that the
    /// folder lacks.
    /// </summary>
    private static IEnumerable<string> FindMissing(History history, StreamFiles[] streams)
    {
        HashSet<string> wholes = [.. streams.SelectMany(static s => s.Wholes).Select(static whole => Path.GetFileName(whole.Path))];
        Dictionary<StreamKey, Timeline> timelines = history.Timelines.ToDictionary(static timeline => timeline.Row.Key);
        (Timeline Stream, Chain.WholeBackup Whole, long End)[] chains =
        [
            .. from stream in streams
               from referenced in stream.ReferencedWholes
               where referenced.Value.Time >= history.RetainedSince
               select (timelines[stream.Key], NeededFor(timelines[stream.Key], referenced.Key), referenced.Value.End),
        ];
        IEnumerable<string> files = chains.Select(static chain => chain.Whole.File).OfType<string>()
            .Where(file => !wholes.Contains(Path.GetFileName(file)))
            .Concat(history.MissingFiles);

        // A node's newest files, or all of them, are missed only by the rows of the others.
        IEnumerable<string> entries =
            from chain in chains
            let start = chain.Whole.Index
            let reached = chain.Stream.Segments.Find(segment => segment.After <= start && start <= segment.Last)?.Last ?? start
            where reached < chain.End
            select $"The entries of stream {chain.Stream.Label} after index {reached} are missing.";
        return files.Select(static path => $"{path} is missing.").Concat(entries).Distinct();

        // A row names a whole backup until its node has learned of the next one, but the retention goes by when that one was taken.
        Chain.WholeBackup NeededFor(Timeline stream, Chain.WholeBackup referenced)
        {
            WholeFile? kept = stream.Segments.SelectMany(static segment => segment.Wholes)
                .LastOrDefault(whole => whole.Time <= history.RetainedSince);
            return kept is not null && (kept.Index, kept.Time).CompareTo((referenced.Index, referenced.Time)) >= 0
                ? referenced with { Index = kept.Index, File = kept.Path }
                : referenced;
        }
    }
}
