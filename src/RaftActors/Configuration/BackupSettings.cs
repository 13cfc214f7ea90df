using Akka.Configuration;

namespace RaftActors.Internal.Configuration;

/// <summary>The section <c>raft-actors.backup</c>, and the intervals that follow from its retention.</summary>
/// <param name="Folder">The full path of the backup folder.</param>
/// <param name="Retention">How far back every moment can be restored.</param>
internal sealed record BackupSettings(string Folder, TimeSpan Retention)
{
    public const string AcceptLossKey = "raft-actors.backup.accept-loss-until (Raft:AcceptLossUntil)";

    private const string Section = "raft-actors.backup";

    /// <summary>
    /// The node serves what its disk has, even if processes that started until this date, in Unix milliseconds, have backed up more. Null
    /// if no loss is accepted.
    /// </summary>
    public long? AcceptLossUntil { get; init; }

    /// <summary>The age at which a stream that has changed gets a new whole backup.</summary>
    public TimeSpan WholeInterval => Shorter(Retention / 4, TimeSpan.FromDays(1));

    /// <summary>How often a node begins a new series of log files, and deletes the files that have expired.</summary>
    public TimeSpan SeriesInterval => Shorter(WholeInterval, TimeSpan.FromHours(1));

    /// <summary>The retention, with a margin for clocks that differ and for the nodes of one restore, which run in turn.</summary>
    public TimeSpan KeptFor => Retention + (WholeInterval / 4);

    /// <summary>The time after which data that a stream has deleted is in no file, as long as the cluster runs.</summary>
    public TimeSpan ErasedAfter => KeptFor + WholeInterval + (3 * SeriesInterval) + TimeSpan.FromMinutes(1);

    /// <summary>Null if no folder is set.</summary>
    /// <exception cref="RaftConfigurationException">A value is invalid.</exception>
    public static BackupSettings? Read(Config section)
    {
        const string Allowed = "must be a duration from 10s to 3650d, such as 7d";
        SettingsReader reader = new(section, Section);
        TimeSpan retention = reader.Duration("retention", TimeSpan.FromSeconds(10), TimeSpan.FromDays(3650), Allowed);
        string folder = reader.Text("directory");
        string accepted = reader.Text("accept-loss-until");
        long? acceptedUntil = string.IsNullOrWhiteSpace(accepted) ? null : RestoreSettings.ParseMoment(AcceptLossKey, accepted);
        return string.IsNullOrWhiteSpace(folder) ? null
            : Disk.ConfiguredPath.WhyMisread(folder) is { } misread
                ? throw new RaftConfigurationException($"{Section}.directory", null, misread)
            : folder.Contains("://", StringComparison.Ordinal)
                ? throw reader.Bad("directory", "must be a folder. Mount the bucket, or copy a local folder to it, for example with rclone")
            : new(Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder)), retention) { AcceptLossUntil = acceptedUntil };
    }

    private static TimeSpan Shorter(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
