using System.Globalization;
using System.Text;
using RaftActors.Disk;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>
/// A restore's note to the member that will replay its entries. Only that member knows which SQLite the application has. If all restored
/// members get other results alike, no comparison of states shows it.
/// </summary>
/// <remarks>The file <c>restored</c> in the member's folder has a line of UTF-8 for each field. Later lines are ignored.</remarks>
/// <param name="Incarnation">That of the restored journal. The note says nothing about another.</param>
/// <param name="Last">The last of the entries.</param>
/// <param name="SqliteVersion">As in <see cref="StreamBackup.SqliteVersion"/>.</param>
internal sealed record RestoredEntries(ulong Incarnation, LogIndex Last, string SqliteVersion)
{
    private const string FileName = "restored";

    public bool HasSeveralVersions => SqliteVersion.Contains(',', StringComparison.Ordinal);

    /// <summary>Null if the folder has no such note.</summary>
    public static RestoredEntries? In(string folder)
    {
        string path = Path.Combine(folder, FileName);
        string[] lines = File.Exists(path) ? HeldFiles.Retry(path, () => File.ReadAllLines(path)) : [];
        return lines.Length >= 3 && ulong.TryParse(lines[0], CultureInfo.InvariantCulture, out ulong incarnation)
            && long.TryParse(lines[1], CultureInfo.InvariantCulture, out long last)
                ? new(incarnation, new LogIndex(last), lines[2])
                : null;
    }

    public void WriteTo(string folder)
    {
        DiskSync.CreateFolder(Path.GetDirectoryName(folder)!);
        DiskSync.CreateFolder(folder);
        using (FileStream file = OwnerOnly.Open(Path.Combine(folder, FileName), FileMode.Create, FileAccess.Write, FileShare.None, 0))
        {
            file.Write(Encoding.UTF8.GetBytes(FormattableString.Invariant($"{Incarnation}\n{Last.Value}\n{SqliteVersion}\n")));
            DiskSync.Sync(file);
        }

        DiskSync.SyncFolder(folder);
    }

    /// <summary>Null unless the member is about to replay some of the entries with another SQLite.</summary>
    /// <param name="journal">The member's journal.</param>
    /// <param name="stored">The last entry in its store; null if it has none.</param>
    /// <param name="own">Its version of SQLite.</param>
    public string? WarningFor(RaftCore journal, LogIndex? stored, string own)
    {
        LogIndex applied = stored ?? journal.Snapshot?.Last.Index ?? LogIndex.Zero;
        return journal.Incarnation == Incarnation && applied < Last && own != SqliteVersion
            ? $"the restored entries up to {Last} were applied with SQLite {SqliteVersion}, and this node replays them with {own}, which "
                + "may give other data. Restore again with the SQLite of that time, or check the data and restart this node to accept it"
            : null;
    }
}
