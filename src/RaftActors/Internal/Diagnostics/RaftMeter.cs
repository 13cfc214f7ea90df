using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftActors.Internal.MemberState;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// The meter "RaftActors": names and units follow OpenTelemetry's conventions. What happens on the path of a write is recorded only while somebody listens; the rest is read from <see cref="StatusWatch"/>.
/// </summary>
internal static class RaftMeter
{
    public const string Name = "RaftActors";
    private const string ErrorTag = "error.type";

    private static readonly InstrumentAdvice<double> Seconds = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly InstrumentAdvice<double> LongSeconds = new() { HistogramBucketBoundaries = [0.01, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 900, 3600] };

    private static readonly InstrumentAdvice<long> Sizes = new()
    {
        HistogramBucketBoundaries = [1 << 10, 1 << 14, 1 << 17, 1 << 20, 1 << 23, 1 << 26, 1 << 28, 1 << 30, 1L << 32, 1L << 34],
    };

    private static readonly Meter Meter = new(Name, typeof(RaftMeter).Assembly.GetName().Version?.ToString(3));

    private static readonly Histogram<double> ProposalDuration = Meter.CreateHistogram(
        "raftactors.proposal.duration", "s", "From a client's proposal to its answer that it is committed and applied.", null, Seconds);

    private static readonly Counter<long> ProposalErrors = Meter.CreateCounter<long>(
        "raftactors.proposal.errors", "{proposal}", "Proposals that were refused or whose outcome is unknown, by reason.");

    private static readonly Histogram<double> JournalWriteDuration = Meter.CreateHistogram(
        "raftactors.journal.write.duration", "s", "From handing a write to the journal to its confirmation that it is on disk.", null, Seconds);

    private static readonly Histogram<double> SnapshotDuration = Meter.CreateHistogram(
        "raftactors.snapshot.duration", "s", "From the beginning of a snapshot to the compacted log.", null, LongSeconds);

    private static readonly Histogram<long> SnapshotSize = Meter.CreateHistogram("raftactors.snapshot.size", "By", "The size of a snapshot taken here.", null, Sizes);

    private static readonly Counter<long> LeaderChanges = Meter.CreateCounter<long>("raftactors.leader.changes", "{change}", "How often this member learned of a new leader.");

    private static readonly Instrument[] FromStatus =
    [
        Gauge("raftactors.role", "{member}", "1 for the role that this member has, 0 for the others.", Roles),
        Gauge("raftactors.term", "{term}", "The current term.", s => [Of(s, s.Term.Value)]),
        Gauge("raftactors.ready", "{member}", "1 when this member is running, is up to date and knows a leader.", s => [Of(s, s.IsReady ? 1 : 0)]),
        Gauge("raftactors.health", "{member}", "1 for the health that this member has, 0 for the others.", Healths),
        Gauge("raftactors.state.diverged", "{member}", "1 when this member is diverged or disputed.", Divergence),
        Gauge("raftactors.state.verified.index", "{entry}", "Where the state last matched.", s => [Of(s, s.VerifiedIndex.Value)]),
        Gauge("raftactors.version.effective", "{version}", "The state machine version in force.", s => [Of(s, s.EffectiveVersion)]),
        Gauge("raftactors.commit.index", "{entry}", "The highest index known to be committed.", s => [Of(s, s.CommitIndex.Value)]),
        Gauge("raftactors.commit.lag", "{entry}", "Entries in this member's log that are not known to be committed.", s => [Of(s, Math.Max(0, s.LastEntry.Index - s.CommitIndex))]),
        Gauge("raftactors.apply.lag", "{entry}", "Committed entries that are not applied here yet.", s => [Of(s, Math.Max(0, s.CommitIndex - s.AppliedIndex))]),
        Gauge("raftactors.peer.lag", "{entry}", "Entries of the leader's log that a peer does not have on its disk; only the leader knows.", Peers),
        Gauge("raftactors.active_requests", "{request}", "Requests of clients that are not answered yet.", s => [Of(s, s.Queues.OpenRequests)]),
        Gauge("raftactors.queue.size", "{item}", "What waits in the stream's actors, by queue.", Queues),
        Gauge("raftactors.journal.pending", "By", "Bytes handed to the journal that are not confirmed yet.", s => [Of(s, s.Queues.JournalBytes)]),
    ];

    /// <summary>Somebody listens to an instrument that needs the status.</summary>
    public static bool NeedsStatus => Array.Exists(FromStatus, i => i.Enabled);

    public static bool MeasuresProposals => ProposalDuration.Enabled || ProposalErrors.Enabled;

    public static void Committed(StreamContext member, TimeSpan duration) => ProposalDuration.Record(duration.TotalSeconds, member.Tags);

    public static void Failed(StreamContext member, string error)
    {
        if (ProposalErrors.Enabled)
        {
            ProposalErrors.Add(1, [.. member.Tags, new(ErrorTag, error)]);
        }
    }

    public static void Failed(StreamContext member, ProposalAnswer answer)
    {
        if (ProposalErrors.Enabled)
        {
            Failed(member, ProposalMeasure.ErrorOf(answer));
        }
    }

    /// <summary>The scheduler's clock is too coarse for a fast disk. 0 when nobody listens.</summary>
    public static long BeginJournalWrite() => JournalWriteDuration.Enabled ? Stopwatch.GetTimestamp() : 0;

    public static void JournalWritten(StreamContext member, long began)
    {
        if (began != 0)
        {
            JournalWriteDuration.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, member.Tags);
        }
    }

    public static void SnapshotTaken(StreamContext member, TimeSpan duration, long bytes)
    {
        SnapshotDuration.Record(duration.TotalSeconds, member.Tags);

        // A state on disk that was only synced has no size.
        if (bytes > 0)
        {
            SnapshotSize.Record(bytes, member.Tags);
        }
    }

    public static void LeaderChanged(StreamContext member) => LeaderChanges.Add(1, member.Tags);

    private static ObservableGauge<long> Gauge(string name, string unit, string description, Func<StreamStatus, IEnumerable<Measurement<long>>> read) =>
        Meter.CreateObservableGauge(name, () => StatusWatch.Latest().SelectMany(read), unit, description);

    private static Measurement<long> Of(StreamStatus status, long value, params ReadOnlySpan<KeyValuePair<string, object?>> more) =>
        new(value, [
            new(StreamContext.StreamTag, status.Name ?? status.Stream.ToString()),
            new(StreamContext.NodeTag, (long)status.Node.Value),
            .. more,
        ]);

    private static IEnumerable<Measurement<long>> Roles(StreamStatus status) =>
        Enum.GetValues<Role>().Select(r => Of(status, r == status.Role ? 1 : 0, new KeyValuePair<string, object?>("raftactors.role", ProposalMeasure.Snake(r.ToString()))));

    private static IEnumerable<Measurement<long>> Healths(StreamStatus status) => Enum.GetValues<StreamHealth>().Select(
        h => Of(status, h == status.Health ? 1 : 0, new KeyValuePair<string, object?>("raftactors.health", StreamStatusJson.WordFor(h))));

    private static IEnumerable<Measurement<long>> Divergence(StreamStatus status) =>
        [Of(status, status.Health is StreamHealth.Diverged or StreamHealth.Disputed ? 1 : 0)];

    private static IEnumerable<Measurement<long>> Peers(StreamStatus status) =>
        status.Peers.Select(p => Of(status, Math.Max(0, status.LastEntry.Index - p.Match), new KeyValuePair<string, object?>("raftactors.peer.id", (long)p.Node.Value)));

    private static IEnumerable<Measurement<long>> Queues(StreamStatus status)
    {
        QueueSizes q = status.Queues;
        (string Name, long Size)[] all =
        [
            ("waiting_for_leader", q.WaitingForLeader), ("forwarded", q.Forwarded), ("proposals", q.Waiters), ("journal_writes", q.JournalWrites), ("reads", q.Reads),
        ];
        return all.Select(queue => Of(status, queue.Size, new KeyValuePair<string, object?>("raftactors.queue.name", queue.Name)));
    }
}
