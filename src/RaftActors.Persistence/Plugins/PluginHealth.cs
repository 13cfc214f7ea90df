using Akka.Persistence;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>The health of the journal and the snapshot store: whether a majority of the voters answers a read.</summary>
internal static class PluginHealth
{
    // Longer than an election with the default timeouts.
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(5);

    public static async Task<PersistenceHealthCheckResult> CheckAsync(
        JournalClient client, PersistenceHealthCheckResult ofBreaker, CancellationToken cancellation)
    {
        (JournalStatus? status, string? problem) = await AskAsync(client, cancellation).ConfigureAwait(false);
        problem ??= status!.Value.Importing.Length > 0 ? JournalStatus.ImportUnfinished : null;
        return problem is null ? ofBreaker : new(PersistenceHealthStatus.Unhealthy, problem, null, ofBreaker.Data);
    }

    /// <summary>Returns the voters' answer, or why there is none.</summary>
    public static async Task<(JournalStatus? Status, string? Problem)> AskAsync(JournalClient client, CancellationToken cancellation)
    {
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task<JournalStatus> status = client.ReadStatusAsync(over.Token);
        await Task.WhenAny(status, client.Connection.DelayAsync(AnswerWithin, over.Token)).ConfigureAwait(false);
        (JournalStatus?, string?) answer = status.IsCompletedSuccessfully
            ? (await status.ConfigureAwait(false), null)
            : (null, status.Exception?.InnerException?.Message ?? "No majority of the journal's voters has answered in time.");
        await over.CancelAsync().ConfigureAwait(false);
        return answer;
    }
}
