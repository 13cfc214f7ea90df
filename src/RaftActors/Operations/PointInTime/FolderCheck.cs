using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Reads every file of a backup folder, and finds those that are missing, truncated or damaged.</summary>
internal static class FolderCheck
{
    /// <summary>Returns the problems, as sentences. The histories go on without those files.</summary>
    public static async Task<List<string>> RunAsync(FolderIndex index, Action<string?>? onProgress, CancellationToken cancellation)
    {
        List<string> problems = [.. index.Damage.Select(static e => e.Message)];
        foreach (History history in index.Histories)
        {
            StreamFiles[] streams = [.. history.Nodes.SelectMany(static node => node.Streams.Values)];
            (int done, int all) = (0, streams.Sum(static stream => stream.Runs.Count + stream.Wholes.Count));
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
                onProgress?.Invoke($"verifying part {++done} of {all} of history {history.Name}");
                try
                {
                    await reading.ConfigureAwait(false);
                }
                catch (BackupException e) when (e.File is { } path)
                {
                    // Retention may have deleted it meanwhile.
                    problems.AddRange(unusable.Add(path) && File.Exists(path) ? [e.Message] : []);
                }
            }
        }

        // Only its catalog knows of a stream whose files are all gone. A cluster that has just begun may not have saved it yet.
        if (problems.Count == 0 && index.Histories[^1] is var latest && latest.End - latest.Started > Timeline.MaxSilence)
        {
            problems.AddRange(await FindGapsAsync(latest, onProgress, cancellation).ConfigureAwait(false));
        }

        onProgress?.Invoke(null);
        return problems;
    }

    private static async Task<string[]> FindGapsAsync(History history, Action<string?>? onProgress, CancellationToken cancellation)
    {
        try
        {
            RestorePoint newest = new(history, new RestoreTarget());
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

    /// <summary>What the files within the retention refer to, and the folder lacks.</summary>
    private static IEnumerable<string> FindMissing(History history, StreamFiles[] streams)
    {
        HashSet<string> wholes = [.. streams.SelectMany(static s => s.Wholes).Select(static whole => Path.GetFileName(whole.Path))];
        Dictionary<StreamKey, Timeline> timelines = history.Timelines.ToDictionary(static timeline => timeline.Row.Key);
        (Timeline Stream, Chain.Root Whole, long End)[] chains =
        [
            .. from stream in streams
               from root in stream.Roots
               where root.Value.Time >= history.Promised
               select (timelines[stream.Key], NeededFor(timelines[stream.Key], root.Key), root.Value.End),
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
        Chain.Root NeededFor(Timeline stream, Chain.Root root) =>
            stream.Segments.SelectMany(static segment => segment.Wholes).LastOrDefault(whole => whole.Time <= history.Promised) is { } kept
            && (kept.Index, kept.Time).CompareTo((root.Index, root.Time)) >= 0
                ? root with { Index = kept.Index, File = kept.Path }
                : root;
    }
}
