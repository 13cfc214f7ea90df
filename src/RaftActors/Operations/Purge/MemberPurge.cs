using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Scheduling;
using Finding = RaftActors.Internal.Operations.Purge.PurgeReport.Finding;

namespace RaftActors.Internal.Operations.Purge;

/// <summary>
/// Removes from one member what its stream had deleted before: from its store, its log and its older snapshots. Each step is one that the
/// member could take at any time, so a purge that is interrupted leaves nothing to repair.
/// </summary>
internal sealed class MemberPurge(RaftStream stream, Lazy<SnapshotStorage> snapshots)
{
    private const int MaxSnapshots = 3;

    private static readonly TimeSpan SnapshotPatience = TimeSpan.FromHours(1);

    /// <summary>A durable reader saves its position once a second.</summary>
    private static readonly TimeSpan ReaderPatience = TimeSpan.FromSeconds(2.5);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly ProposeOptions Unforwarded = new() { Forward = false };

    private readonly List<Finding> _findings = [];

    private TimeSpan Now => stream.Clock.Now;

    private TimeSpan Timeout => stream.Link.Settings.ClientTimeout;

    /// <summary>Long enough for an election, and for a copy to be deleted after its last use.</summary>
    private TimeSpan Patience => (2 * Timeout) + (5 * stream.Link.Settings.SnapshotRetryInterval);

    /// <summary>Changes nothing.</summary>
    public Task<Finding[]> PreviewAsync() => ReportAsync(async () =>
        await AwaitReadersAsync(await ReadIndexAsync().ConfigureAwait(false)).ConfigureAwait(false));

    /// <summary>Comes first, on all members. Only an entry with a key removes the expired keys, so the leader writes one.</summary>
    public Task<Finding[]> PrepareAsync() => ReportAsync(async () =>
    {
        if (stream.LeadingTerm != Term.Zero
            && await stream.AskAsync(new PendingStoreSurvey(), Timeout, default).ConfigureAwait(false) is { HasKeys: true }
            && await stream.ProposeAsync(CommandEnvelope.KeyExpiry, Unforwarded).ConfigureAwait(false) is not ProposalCommitted)
        {
            Note("its expired idempotency keys are kept with their results, because it takes no writes");
        }
    });

    public Task<Finding[]> RunAsync() => ReportAsync(async () =>
    {
        await ReadIndexAsync().ConfigureAwait(false);
        PendingStoreSurvey.Found? store = await Deletions.AwaitAsync(stream, CancellationToken.None).ConfigureAwait(false);
        if (store is null or { IsDeleting: true })
        {
            Note(store is null ? "its state machine does not answer" : "deleted rows are still being removed, which needs writes");
        }
        else if (store.HasOtherEngine)
        {
            Note("its IStateStore is not SQLite, so its files are left as they are", isOutOfReach: true);
        }

        if (store is { HasKeys: true })
        {
            string retention = $"idempotency-key-retention ({stream.Link.Settings.IdempotencyKeyRetention})";
            _findings.Add(new("stored results", $"keys keep them for {retention}. If they hold the data, purge again after that")
            {
                IsOutOfReach = true,
            });
        }

        LogIndex end = await ReadIndexAsync().ConfigureAwait(false);
        bool isHeld = await AwaitReadersAsync(end).ConfigureAwait(false);
        string? why = await RepeatAsync(Patience, () => stream.AskAsync(new PendingStatePurge(end), Timeout, default))
            .ConfigureAwait(false);
        if (why is not null)
        {
            Note($"its state was not purged: {why}");
        }

        await ShortenLogAsync(isHeld).ConfigureAwait(false);
    });

    private async Task<Finding[]> ReportAsync(Func<Task> work)
    {
        try
        {
            // A node may declare a stream that it has never been added to.
            StreamStatus status = await stream.ProbeAsync().ConfigureAwait(false);
            if (status.Health == StreamHealth.Removed)
            {
                Note("this node was removed from it, and keeps its old data. Stop it here, and call RaftStreams.DeleteDataAsync");
            }
            else if (status.LastEntry.Index > LogIndex.Zero || !status.Leader.IsNone || !IsWaiting(status.Health))
            {
                await work().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is RaftActorsException or SnapshotUnusableException)
        {
            Note(e.FullMessage());
        }

        return [.. _findings];

        // The status of a member that starts or has failed says nothing about its files.
        static bool IsWaiting(StreamHealth health) => health is StreamHealth.NoLeader or StreamHealth.CatchingUp;
    }

    private async Task ShortenLogAsync(bool isHeld)
    {
        // A new entry starts a new batch, so the log can be cut after all earlier ones. And no snapshot from before the purge covers it.
        LogIndex barrier = default;
        await RequireAsync("it cannot write to the log", async () =>
        {
            TaskCompletionSource over = new(TaskCreationOptions.RunContinuationsAsynchronously);
            LogBarrier written = LogBarrier.Begin(stream.Link, Now + Timeout, over.SetResult);
            await over.Task.ConfigureAwait(false);
            return (barrier = written.Applied ?? default) == default ? "no quorum confirms the entry" : null;
        }).ConfigureAwait(false);
        LogIndex snapshot = await TakeSnapshotAsync(barrier).ConfigureAwait(false);
        await RequireAsync("its log was not shortened", async () =>
        {
            PendingLogSurvey.Found log = await SurveyAsync().ConfigureAwait(false);
            LogIndex last = log.Readers is [var lowest, ..] ? LogIndex.Min(lowest.Position, barrier) : barrier;
            TruncateAnswer? answer = last > log.Base ? await stream.TruncateLogAsync(last.Next).ConfigureAwait(false) : null;
            return answer is LogNotTruncated refused ? refused.Reason
                : (await SurveyAsync().ConfigureAwait(false)).IsRecorded ? null
                : "its journal does not answer";
        }).ConfigureAwait(false);
        await RequireAsync("an older snapshot is kept", async () =>
        {
            PendingLogSurvey.Found log = await SurveyAsync(prunes: true).ConfigureAwait(false);

            // The snapshot at the log's base has the commands of a reader that is before it, and that reader has been named.
            return (isHeld && log.Readers is [var lowest, ..] && lowest.Position < log.Base)
                || await snapshots.Value.NewestBelowAsync(snapshot).ConfigureAwait(false) == LogIndex.Zero
                ? null
                : "a backup or another member is reading it";
        }).ConfigureAwait(false);
    }

    /// <summary>A request may join a snapshot that is under way, or lose against the leader's.</summary>
    private async Task<LogIndex> TakeSnapshotAsync(LogIndex needed)
    {
        for (int attempt = 1; ; attempt++)
        {
            SnapshotAnswer answer = await stream.AskAsync(new PendingSnapshot(), SnapshotPatience, default).ConfigureAwait(false);
            if (answer is SnapshotCompleted completed && completed.Index >= needed)
            {
                return completed.Index;
            }

            if (attempt == MaxSnapshots)
            {
                string reason = (answer as SnapshotFailed)?.Reason ?? "the application still needs the log";
                throw new RaftActorsException($"its log is kept, because no snapshot covers it: {reason}");
            }
        }
    }

    /// <summary>An index that this member has applied, and that covers every acknowledged write.</summary>
    private async Task<LogIndex> ReadIndexAsync()
    {
        ReadAnswer? answer = null;
        await RequireAsync("it cannot confirm that it has every acknowledged write", async () =>
            ((answer = await stream.ReadBarrierAsync().ConfigureAwait(false)) as ReadFailed)?.Reason).ConfigureAwait(false);
        return ((ReadCompleted)answer!).AppliedIndex;
    }

    /// <summary>Names the readers that keep a command up to that index in the log. True if there is one.</summary>
    private async Task<bool> AwaitReadersAsync(LogIndex end)
    {
        List<ReaderPosition> behind = [];
        await RepeatAsync(ReaderPatience, async () =>
        {
            behind.Clear();
            foreach (ReaderPosition reader in (await SurveyAsync().ConfigureAwait(false)).Readers.DistinctBy(r => r.Name))
            {
                if (await HasCommandAsync(reader.Position, end).ConfigureAwait(false))
                {
                    behind.Add(reader);
                }
            }

            return behind.Count > 0 ? "a reader is behind" : null;
        }).ConfigureAwait(false);
        behind.ForEach(reader => Note($"reader '{reader.Name}' holds the commands after index {reader.Position}. "
            + (reader.IsUnstarted ? ReaderPosition.AwaitsStart : "Let it catch up, or release it (ReleaseLogAsync)")));
        return behind.Count > 0;
    }

    /// <summary>A reader that has read everything is still behind the entries that record its position.</summary>
    private async Task<bool> HasCommandAsync(LogIndex after, LogIndex end)
    {
        for (LogIndex index = after.Next; index <= end; index = index.Next)
        {
            switch (await stream.ReadCommittedAsync(index).ConfigureAwait(false))
            {
                case CommittedEntryUnavailable { GapEnd: { } next }:
                    index = next.Previous;
                    break;
                case CommittedEntryFound entry when entry.Kind != EntryKind.Normal || !CommandEnvelope.HasCommand(entry.Data):
                    break;
                default:
                    return true;
            }
        }

        return false;
    }

    private async Task<PendingLogSurvey.Found> SurveyAsync(bool prunes = false) =>
        await stream.AskAsync(new PendingLogSurvey { Prunes = prunes }, Timeout, CancellationToken.None).ConfigureAwait(false)
        ?? throw new RaftActorsException("its member has stopped or restarted");

    private async Task RequireAsync(string otherwise, Func<Task<string?>> attempt)
    {
        if (await RepeatAsync(Patience, attempt).ConfigureAwait(false) is { } why)
        {
            throw new RaftActorsException($"{otherwise}: {why}");
        }
    }

    /// <summary>Until an attempt returns no reason for a failure. Returns the last one.</summary>
    private async Task<string?> RepeatAsync(TimeSpan patience, Func<Task<string?>> attempt)
    {
        TimeSpan deadline = Now + patience;
        for (TimeSpan pause = Interval / 10; ; pause = Backoff.Doubled(pause, 5 * Interval))
        {
            if (await attempt().ConfigureAwait(false) is var why && (why is null || Now >= deadline || stream.Link.Gate.Ended))
            {
                return why;
            }

            await Task.Delay(pause, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private void Note(string reason, bool isOutOfReach = false) =>
        _findings.Add(new Finding($"stream {stream.Definition.Name ?? stream.Id.ToString()}", reason) { IsOutOfReach = isOutOfReach });
}
