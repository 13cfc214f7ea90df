using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>The journal of persistent actors acknowledges a deletion at once, and removes the rows in steps.</summary>
internal static class Deletions
{
    /// <summary>An application that deletes without a pause must not put off its backups for ever.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Waits for those steps as long as entries are applied. Returns the last answer; null if the member gives none.</summary>
    public static async Task<PendingStoreSurvey.Found?> AwaitAsync(RaftStream stream, CancellationToken cancellation)
    {
        (TimeSpan began, TimeSpan patience) = (stream.Clock.Now, stream.Link.Settings.ClientTimeout);
        for ((LogIndex applied, TimeSpan movedAt) = (LogIndex.Zero, began); ;)
        {
            PendingStoreSurvey.Found? store = await stream.AskAsync(new PendingStoreSurvey(), patience, cancellation).ConfigureAwait(false);
            if (store is not { IsDeleting: true } || stream.Clock.Now - movedAt >= patience || stream.Clock.Now - began >= MaxWait)
            {
                return store;
            }

            await Task.Delay(Interval, cancellation).ConfigureAwait(false);
            LogIndex now = (await stream.ProbeAsync(cancellation).ConfigureAwait(false)).AppliedIndex;
            (applied, movedAt) = (now, now > applied ? stream.Clock.Now : movedAt);
        }
    }
}
