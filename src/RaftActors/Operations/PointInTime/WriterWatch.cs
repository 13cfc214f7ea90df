using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Finds out whether a cluster still writes to its backup folder, in which case its newest state would differ for each restored node, and
/// no other may take its place. A running node answers a <see cref="RetentionHold"/> with a log file, so the watch begins before that hold
/// is taken.
/// </summary>
internal sealed class WriterWatch
{
    /// <summary>
    /// How long a running cluster may need to notice a restore's hold file, write a log file in answer, and save what it had committed:
    /// nodes read the folder every three seconds, and followers save entries after six.
    /// </summary>
    public static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(8);

    /// <summary>How often the folder is listed while the watch waits for a new log file.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The backup folders that are watched.</summary>
    private readonly string[] _folders;

    /// <summary>
    /// Each node's newest series and its number of files when the watch began. Any difference means that the node has written.
    /// </summary>
    private readonly HashSet<(string Node, string? Series, int Files)> _before;

    /// <summary>How long the watch has waited so far, which counts for later questions too.</summary>
    private TimeSpan _waited;

    /// <summary>Records each node's newest log file, as the baseline for <see cref="FindWriterAsync"/>. It blocks.</summary>
    private WriterWatch(string[] folders)
    {
        _folders = folders;
        _before = [.. NewestFiles(folders)];
    }

    /// <summary>Begins the watch by recording which log files the backup folders have now.</summary>
    public static Task<WriterWatch> BeginAsync(string[] folders) => OwnThread.Run(() => new WriterWatch(folders));

    /// <summary>The name of one of these folders that gets a file within a time since the watch began; null if none does.</summary>
    public async Task<string?> FindWriterAsync(NodeFiles[] watched, TimeSpan within, CancellationToken cancellation)
    {
        HashSet<string> nodes = [.. watched.Select(static node => node.Name)];
        while (true)
        {
            string? writer = await OwnThread
                .Run(() => NewestFiles(_folders).Except(_before).Select(static file => file.Node).FirstOrDefault(nodes.Contains))
                .ConfigureAwait(false);
            if (writer is not null || _waited >= within)
            {
                return writer;
            }

            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            _waited += PollInterval;
        }
    }

    /// <summary>Lists each node folder with its newest series and that series' number of files; none if listing fails. It blocks.</summary>
    private static (string Node, string? Series, int Files)[] NewestFiles(string[] folders)
    {
        try
        {
            return
            [
                .. from node in folders.SelectMany(FolderLayout.NodeFoldersBelow)
                   let series = FolderLayout.SeriesIn(node).LastOrDefault().Name
                   select (Path.GetFileName(node), series, series is null ? 0 : FolderLayout.FilesIn(Path.Combine(node, series)).Length),
            ];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Reading the index reports that.
            return [];
        }
    }
}
