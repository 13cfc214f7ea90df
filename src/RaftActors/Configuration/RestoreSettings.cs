using Akka.Configuration;

namespace RaftActors.Internal.Configuration;

/// <summary><c>raft-actors.backup.restore-until</c> and <c>restore-from</c>: the restore that a node does at its start, once.</summary>
/// <param name="Until">The moment, in Unix milliseconds. It also identifies the restore.</param>
/// <param name="From">The full path of the backup folder or file.</param>
/// <param name="IsOwnFolder">That is the node's own backup folder, because no other was named.</param>
internal sealed record RestoreSettings(long Until, string From, bool IsOwnFolder)
{
    public const string UntilKey = "raft-actors.backup.restore-until (Raft:RestoreUntil)";
    public const string FromKey = "raft-actors.backup.restore-from (Raft:RestoreFrom)";

    // A text that means the same on two such days means the same on every node, and at every start.
    private static readonly DateTimeOffset[] Days = [new(2027, 1, 2, 15, 0, 0, TimeSpan.Zero), new(2027, 7, 2, 15, 0, 0, TimeSpan.Zero)];

    /// <summary>Null if no moment is set.</summary>
    /// <exception cref="RaftConfigurationException">A value is invalid.</exception>
    public static RestoreSettings? Read(Config section, BackupSettings? backup)
    {
        SettingsReader reader = new(section, "raft-actors.backup");
        (string until, string from) = (reader.Text("restore-until"), reader.Text("restore-from"));
        if (string.IsNullOrWhiteSpace(until))
        {
            // Otherwise a node that was meant to be restored would found an empty cluster.
            return string.IsNullOrWhiteSpace(from) ? null : throw new RaftConfigurationException(
                UntilKey, null, "must be set too if a source of the restore is. For the newest state, give the current time");
        }

        long moment = ParseMoment(UntilKey, until);
        bool isOwn = string.IsNullOrWhiteSpace(from);
        string path = !isOwn ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(from))
            : backup?.Folder ?? throw new RaftConfigurationException(FromKey, null, "must name the backups, because no backup path is set");
        return new(moment, path, isOwn);
    }

    /// <summary>Parses the value of a setting that names a moment, to Unix milliseconds.</summary>
    /// <exception cref="RaftConfigurationException">The text is no date, or does not always mean the same one.</exception>
    public static long ParseMoment(string key, string text)
    {
        DateTimeOffset? moment = MomentText.Parse(text, Days[0], out _);
        if (moment is null || moment != MomentText.Parse(text, Days[1], out _))
        {
            throw new RaftConfigurationException(
                key, text, "must be a date with a time and a zone, such as 2027-01-02T14:02:59Z or \"2027-01-02 15:02:59 +01:00\"");
        }

        return moment.Value.ToUnixTimeMilliseconds();
    }
}
