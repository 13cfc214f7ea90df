using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Lets a backup wait until deleted data has left a state on disk. The journal of persistent actors acknowledges a deletion at once, and
/// removes the rows in steps.
/// </summary>
internal static class Deletions
{
    /// <summary>
    /// The longest wait for deletions, so that an application which deletes without a pause does not put off its backups for ever.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);

    /// <summary>How often the member is asked whether it is still deleting.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Waits until the member's store has no deletion in progress, but only while entries keep being applied, and at most
    /// <see cref="MaxWait"/>.
    /// </summary>
    /// <returns>The store's last answer, which says whether it is still deleting; null if the member gives none.</returns>
    public static async Task<PendingStoreSurvey.Found?> AwaitAsync(RaftStream stream, CancellationToken cancellation)
    {
        TimeSpan began = stream.Clock.Now;
        TimeSpan timeout = stream.Link.Settings.ClientTimeout;
        LogIndex applied = LogIndex.Zero;
        TimeSpan movedAt = began;
        while (true)
        {
            PendingStoreSurvey.Found? store = await stream.AskAsync(new PendingStoreSurvey(), timeout, cancellation).ConfigureAwait(false);
            if (store is not { IsDeleting: true } || stream.Clock.Now - movedAt >= timeout || stream.Clock.Now - began >= MaxWait)
            {
                return store;
            }

            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            LogIndex now = (await stream.ProbeAsync(cancellation).ConfigureAwait(false)).AppliedIndex;
            if (now > applied)
            {
                movedAt = stream.Clock.Now;
            }

            applied = now;
        }
    }
}
