using System.Text;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Disk;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Configuration.Files;
using RaftActors.Internal.Members.Log.Databases;

namespace RaftActors.Internal.Operations.Admission;

/// <summary>
/// A file on the host, outside of the node's volumes, which says that the log store has held data, and on which mount point. A data
/// folder cannot say that of itself: a first start, an empty disk and a volume that is not mounted all show an empty folder.
/// </summary>
/// <param name="Place">The full path of the log store's folder or file.</param>
/// <param name="Folder">The folder of all records on this host.</param>
internal sealed record HostRecord(string Place, string Folder)
{
    private const string Heading = "RaftActors host record 1";

    /// <summary>The record's own path, which repeats that of the log store.</summary>
    public string FilePath { get; } =
        Path.Combine(Folder, $"{Place.Replace(":", "", StringComparison.Ordinal).TrimStart(Path.DirectorySeparatorChar)}.txt");

    public bool Exists => File.Exists(FilePath);

    private DateTime WrittenAt => File.GetLastWriteTimeUtc(FilePath);

    /// <summary>Null in development, for a relative path, and for a log store that is not in this node's own files.</summary>
    public static HostRecord? Of(Config config, RaftSettings settings, RunMode mode)
    {
        if (mode == RunMode.Development || JournalInventory.FindPlace(config, settings) is not var (_, path)
            || !Path.IsPathFullyQualified(path))
        {
            return null;
        }

        return new(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)), FolderOf(settings));
    }

    /// <summary>A full path without symbolic links.</summary>
    public static string RealPath(string path)
    {
        if (Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path)) is not { } parent)
        {
            return path;
        }

        DirectoryInfo entry = new(Path.Combine(RealPath(parent), Path.GetFileName(Path.TrimEndingDirectorySeparator(path))));
        return entry.LinkTarget is null ? entry.FullName : RealPath(entry.ResolveLinkTarget(returnFinalTarget: true)!.FullName);
    }

    /// <summary>
    /// Refuses to use the folder below a mount point while the volume is missing, whatever that folder holds: the node would be healed
    /// into it, or run on the old data that was once copied from there.
    /// </summary>
    /// <exception cref="DatabaseUnusableException">The recorded mount point is none now, or the record cannot be read.</exception>
    public void RequireVolume()
    {
        try
        {
            if (ReadMountPoint() is { } mountPoint && !Directory.GetLogicalDrives().Contains(mountPoint, StringComparer.Ordinal))
            {
                throw new DatabaseUnusableException(
                    $"{Place} was on the volume at {mountPoint}, and nothing is mounted there now. Mount it, or an empty one in its "
                    + $"place, and start the node again. If the node is meant to do without that volume, delete {FilePath}.");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DatabaseUnusableException($"{FilePath} tells where this node's data is, and cannot be read: {e.Message}", e);
        }
    }

    /// <summary>Refuses to return to this place while the one that the node has used since is still there, and may have more.</summary>
    /// <param name="others">The node's <see cref="OthersOf"/>.</param>
    /// <exception cref="DatabaseUnusableException">There is such a place.</exception>
    public void RequireLatest(IEnumerable<HostRecord> others)
    {
        HostRecord? later = others.FirstOrDefault(other => Exists && other.WrittenAt > WrittenAt && Path.Exists(other.Place));
        if (later is not null)
        {
            throw new DatabaseUnusableException(
                $"This node has run with {later.Place} since it last used {Place}, which may lack acknowledged writes. Correct the data "
                + $"path. If {Place} does have the current data, delete {later.FilePath}.");
        }
    }

    /// <summary>This host's records of the other places at which a node has had data. It blocks.</summary>
    /// <param name="node">The node's ID and address.</param>
    public HostRecord[] OthersOf(string node)
    {
        IEnumerable<string> files = Directory.Exists(Folder)
            ? Directory.EnumerateFiles(Folder, "*.txt", new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = 0 })
            : [];
        IEnumerable<string> places = files.Select(ReadIfPossible).Where(lines => lines is [Heading, _, _, var owner, ..] && owner == node)
            .Select(lines => lines[2]);
        return
        [
            .. from place in places.Order(StringComparer.Ordinal)
               where RealPath(place) != RealPath(Place) && !WasTemporary(place)
               select new HostRecord(place, Folder),
        ];
    }

    /// <summary>Writes the record, which makes it the node's latest. It blocks.</summary>
    /// <param name="node">The node's ID and address.</param>
    public void Write(string node)
    {
        string real = RealPath(Place);
        string mountPoint = Directory.GetLogicalDrives().Where(mount => Folders.Contains(mount, real)).MaxBy(mount => mount.Length) ?? "";
        DurableFile.Write(FilePath, Encoding.UTF8.GetBytes($"{Heading}\n{mountPoint}\n{Place}\n{node}\n"));
    }

    /// <summary>True for a place in a temporary folder that has been removed as a whole, as after a test of the application.</summary>
    private static bool WasTemporary(string place)
    {
        string temporary = Path.GetTempPath();
        string topmost = Path.GetRelativePath(temporary, place).Split(Path.DirectorySeparatorChar)[0];
        return Folders.Contains(temporary, place) && !Path.Exists(Path.Combine(temporary, topmost));
    }

    /// <summary>The record of another node may be deleted meanwhile, or belong to another user.</summary>
    private static string[] ReadIfPossible(string file)
    {
        try
        {
            return File.ReadAllLines(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static string FolderOf(RaftSettings settings)
    {
        string ofUser =
            Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        return Path.GetFullPath(settings.HostDirectory.Length > 0 ? settings.HostDirectory : Path.Combine(ofUser, "raftactors", "nodes"));
    }

    /// <summary>Null without a record, and for a place that is on no mount point, such as a share of Windows.</summary>
    private string? ReadMountPoint() =>
        Exists && File.ReadAllLines(FilePath) is [Heading, { Length: > 0 } mountPoint, ..] ? mountPoint : null;
}
