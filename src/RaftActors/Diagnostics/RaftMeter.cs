using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftActors.Internal.Configuration;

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

    private static readonly Counter<long> CommandFailures = Meter.CreateCounter<long>(
        "raftactors.command.failures", "{command}", "Commands that this member has left out because their handler threw.");

    private static readonly Histogram<double> JournalWriteDuration = Meter.CreateHistogram(
        "raftactors.journal.write.duration", "s", "From handing a write to the journal to its confirmation that it is on disk.", null, Seconds);

    private static readonly Histogram<double> SnapshotDuration = Meter.CreateHistogram(
        "raftactors.snapshot.duration", "s", "From the beginning of a snapshot to the compacted log.", null, LongSeconds);

    private static readonly Histogram<long> SnapshotSize = Meter.CreateHistogram("raftactors.snapshot.size", "By", "The size of a snapshot taken here.", null, Sizes);

    private static readonly Counter<long> LeaderChanges = Meter.CreateCounter<long>("raftactors.leader.changes", "{change}", "How often this member learned of a new leader.");

    private static readonly Counter<long> Healings = Meter.CreateCounter<long>(
        "raftactors.healings", "{healing}", "How often this member has seen the healing of an empty disk begin.");

    private static readonly SeriesLimit ProposalSeries = new(), ErrorSeries = new(), JournalSeries = new();
    private static readonly SeriesLimit SnapshotSeries = new(), LeaderSeries = new(), CommandSeries = new(), HealingSeries = new();

    /// <summary>Where other parts of the library publish their instruments, such as a <see cref="StreamGauge"/>.</summary>
    public static MeterParts Parts { get; } = new(Meter, TimeProvider.System);

    private static StatusGauges FromStatus { get; } = new(Parts, StatusWatch.Latest);

    /// <summary>Somebody listens to an instrument that needs the status.</summary>
    public static bool NeedsStatus => FromStatus.Enabled;

    public static bool MeasuresProposals => ProposalDuration.Enabled || ProposalErrors.Enabled;

    public static void Committed(StreamContext member, TimeSpan duration) =>
        ProposalDuration.Record(duration.TotalSeconds, ProposalSeries.TagsOf(member));

    public static void Failed(StreamContext member, string error)
    {
        if (ProposalErrors.Enabled)
        {
            ProposalErrors.Add(1, ErrorSeries.TagsOf(member, new(ErrorTag, error)));
        }
    }

    public static void Failed(StreamContext member, ProposalAnswer answer)
    {
        if (ProposalErrors.Enabled)
        {
            Failed(member, ProposalMeasure.ErrorOf(answer));
        }
    }

    /// <summary>This member leaves out a command whose handler has thrown.</summary>
    public static void CommandFailed(StreamContext member)
    {
        if (CommandFailures.Enabled)
        {
            CommandFailures.Add(1, CommandSeries.TagsOf(member));
        }
    }

    /// <summary>The scheduler's clock is too coarse for a fast disk. 0 when nobody listens.</summary>
    public static long BeginJournalWrite() => JournalWriteDuration.Enabled ? Stopwatch.GetTimestamp() : 0;

    public static void JournalWritten(StreamContext member, long began)
    {
        if (began != 0)
        {
            JournalWriteDuration.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, JournalSeries.TagsOf(member));
        }
    }

    public static void SnapshotTaken(StreamContext member, TimeSpan duration, long bytes)
    {
        SnapshotDuration.Record(duration.TotalSeconds, SnapshotSeries.TagsOf(member));

        // A state on disk that was only synced has no size.
        if (bytes > 0)
        {
            SnapshotSize.Record(bytes, SnapshotSeries.TagsOf(member));
        }
    }

    public static void LeaderChanged(StreamContext member)
    {
        if (LeaderChanges.Enabled)
        {
            LeaderChanges.Add(1, LeaderSeries.TagsOf(member));
        }

        // The series must exist before the first healing, or that one would not show as an increase.
        if (Healings.Enabled && member.Definition.IsDeclared)
        {
            Healings.Add(0, HealingSeries.TagsOf(member));
        }
    }

    public static void HealingBegan(StreamContext member) => Healings.Add(1, HealingSeries.TagsOf(member));
}
