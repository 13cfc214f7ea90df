using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Finds out whether a cluster still writes to its backup folder. Its newest state then differs for each node that is restored. A running
/// node answers a <see cref="RetentionHold"/> with a file, so the watch begins before that is taken.
/// </summary>
internal sealed class WriterWatch
{
    /// <summary>Nodes look at the folder every three seconds, and followers save entries after six.</summary>
    public static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly string[] _folders;
    private readonly HashSet<(string Node, string? Series, int Files)> _before;

    private WriterWatch(string[] folders) => (_folders, _before) = (folders, [.. NewestFiles(folders)]);

    public static Task<WriterWatch> BeginAsync(string[] folders) => OwnThread.Run(() => new WriterWatch(folders));

    /// <summary>Whether a node of the history has written a file since the watch began, or does so within a time.</summary>
    public async Task<bool> HasWrittenAsync(History history, TimeSpan within, CancellationToken cancellation)
    {
        HashSet<string> nodes = [.. history.Nodes.Select(static node => node.Name)];
        for (TimeSpan left = within; ; left -= Pause)
        {
            bool hasWritten = await OwnThread.Run(() => NewestFiles(_folders).Except(_before).Any(file => nodes.Contains(file.Node)))
                .ConfigureAwait(false);
            if (hasWritten || left <= TimeSpan.Zero)
            {
                return hasWritten;
            }

            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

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
