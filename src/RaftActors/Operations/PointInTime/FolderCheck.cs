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
            WholeFile[] wholes = [.. streams.SelectMany(static stream => stream.Wholes)];
            (string Path, Func<Task> Read)[] parts =
            [
                .. streams.SelectMany(static stream => stream.Runs).Select(run => (run.Path, (Func<Task>)(() => run.ReadAsync(cancellation)))),
                .. wholes.Select(whole => (whole.Path, (Func<Task>)(() => whole.ReadAsync(r => r.ReadToEndAsync(cancellation), cancellation)))),
            ];
            HashSet<string> unusable = new(StringComparer.Ordinal);
            foreach ((int done, (string path, Func<Task> read)) in parts.Index())
            {
                onProgress?.Invoke($"verifying part {done + 1} of {parts.Length} of history {history.Name}");
                try
                {
                    await read().ConfigureAwait(false);
                }
                catch (BackupException e) when (e.File is not null)
                {
                    // Retention may have deleted it meanwhile. If it is needed, that shows below.
                    problems.AddRange(unusable.Add(path) && File.Exists(path) ? [e.Message] : []);
                }
            }

            history.TryExclude([.. unusable]);
            HashSet<string> names = [.. wholes.Select(static whole => whole.Path).Where(File.Exists).Select(static path => Path.GetFileName(path))];
            var roots = streams.SelectMany(static s => s.Roots, static (s, root) => (s.Key, Whole: root.Key, root.Value.End, root.Value.Time))
                .Where(root => root.Time >= history.Promised).ToArray();
            problems.AddRange(history.Nodes.SelectMany(node => node.MissingSince(history.Promised))
                .Concat(roots.Select(static root => root.Whole.File).OfType<string>().Where(file => !names.Contains(Path.GetFileName(file))))
                .Distinct().Select(static path => $"{path} is missing."));

            // The files of a whole node, or the newest of a node, are missed only by the rows of the others.
            Dictionary<StreamKey, Timeline> timelines = history.Timelines.ToDictionary(static t => t.Row.Key);
            problems.AddRange(
                from root in roots
                let timeline = timelines[root.Key]
                let reached = timeline.Segments.Find(s => s.After <= root.Whole.Index && root.Whole.Index <= s.Last)?.Last ?? root.Whole.Index
                where reached < root.End
                group root by (timeline, reached) into lack
                select $"The entries of stream {lack.Key.timeline.Label} after index {lack.Key.reached} are missing.");
        }

        onProgress?.Invoke(null);
        return problems;
    }
}
