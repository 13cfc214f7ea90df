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
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task<JournalStatus> status = client.ReadStatusAsync(over.Token);
        await Task.WhenAny(status, client.Connection.DelayAsync(AnswerWithin, over.Token)).ConfigureAwait(false);
        string? problem = status.IsCompletedSuccessfully
            ? (await status.ConfigureAwait(false)).Importing.Length > 0 ? JournalStatus.ImportUnfinished : null
            : status.Exception?.InnerException?.Message ?? "No majority of the journal's voters has answered in time.";
        await over.CancelAsync().ConfigureAwait(false);
        return problem is null ? ofBreaker : new(PersistenceHealthStatus.Unhealthy, problem, null, ofBreaker.Data);
    }
}
