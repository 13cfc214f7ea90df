using System.Globalization;
using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The names in a backup folder. Whatever has another name is not ours. docs/internals/formats.md shows the layout.</summary>
/// <remarks>Every method that lists a folder blocks, and finds nothing in one that does not exist.</remarks>
internal static partial class FolderLayout
{
    /// <summary>
    /// The name of the subfolder in which a node keeps its whole backups, each of which is the complete state of one stream.
    /// </summary>
    public const string Wholes = "whole";

    /// <summary>The format of the UTC times in the names of files and folders.</summary>
    private const string TimeFormat = "yyyyMMdd'T'HHmmssfff'Z'";

    /// <summary>A unique name for a new folder of a node.</summary>
    public static string NewNode(NodeId node) => $"node-{node}-{RandomSuffix()}";

    /// <summary>
    /// A unique name for the folder of a new series of consecutively numbered log files, from the series' counter within its node's folder
    /// and its start in Unix milliseconds.
    /// </summary>
    public static string NewSeries(int counter, long time) =>
        FormattableString.Invariant($"log-{counter:D6}-{Format(time)}-{RandomSuffix()}");

    /// <summary>The name of the log file with this number within its series.</summary>
    public static string LogFile(int number) => FormattableString.Invariant($"{number:D4}.raftlog");

    /// <summary>A unique file name for a whole backup of a stream, from its last index and its time in Unix milliseconds.</summary>
    public static string NewWhole(StreamKey key, long index, long time) =>
        FormattableString.Invariant($"{key.Id}-{key.Identity}-{key.Generation}-{index}-{Format(time)}-{RandomSuffix()}.backup.zst");

    /// <summary>A unique temporary name for a file that is still being written.</summary>
    public static string NewPartial() => $".{RandomSuffix()}.partial";

    /// <summary>
    /// A unique name for a hold file. A restore that begins at this time, in Unix milliseconds, creates that file to keep the nodes from
    /// deleting expired backups while it reads them.
    /// </summary>
    public static string NewHold(long time) => $"restore-{Format(time)}-{RandomSuffix()}.hold";

    /// <summary>
    /// A unique name for the file with which a node records that it was restored to this moment, in Unix milliseconds. That receipt keeps
    /// the node from repeating the restore after it has lost its disk.
    /// </summary>
    public static string NewReceipt(long moment) => $"restored-{Format(moment)}-{RandomSuffix()}.json";

    /// <summary>
    /// Finds the backup folders at a path: the path itself, or, if it has no node folders, its direct subfolders that have some. The latter
    /// is for the backups of several nodes that were copied into one place.
    /// </summary>
    public static string[] RootsIn(string folder) => NodesIn(folder).Any() || !Directory.Exists(folder)
        ? [folder]
        : [.. Directory.GetDirectories(folder).Where(below => Path.GetFileName(below) != "lost+found" && NodesIn(below).Any())];

    /// <summary>True if this has the form of the name of a node's folder.</summary>
    public static bool IsNode(string name) => NodeName().IsMatch(name);

    /// <summary>Lists the node folders in a backup folder, each with the id of its node.</summary>
    public static IEnumerable<(string Name, NodeId Node)> NodesIn(string root) =>
        from name in Find(root, NodeName(), areFolders: true)
        where uint.TryParse(name.Groups[1].ValueSpan, CultureInfo.InvariantCulture, out _)
        select (name.Value, new NodeId((uint)Number(name, 1)));

    /// <summary>
    /// Lists the paths of all node folders at a path, which is a backup folder or holds several (see <see cref="RootsIn"/>).
    /// </summary>
    public static IEnumerable<string> NodeFoldersBelow(string folder) =>
        RootsIn(folder).SelectMany(NodesIn, static (root, node) => Path.Combine(root, node.Name));

    /// <summary>
    /// Lists the series of log files in a node's folder, oldest first, each with its counter and its start in Unix milliseconds.
    /// </summary>
    public static (string Name, int Counter, long Time)[] SeriesIn(string node) =>
    [
        .. from name in Find(node, SeriesName(), areFolders: true)
           let time = Time(name, 2)
           where time is not null
           orderby Number(name, 1)
           select (name.Value, (int)Number(name, 1), time.Value),
    ];

    /// <summary>Lists the numbers of the log files in a series' folder, ascending.</summary>
    /// <remarks>A week has some 200,000 of them, so this uses no regular expression.</remarks>
    public static int[] FilesIn(string series)
    {
        try
        {
            FileSystemEnumerable<int> numbers = new(series, static (ref entry) => NumberOfLog(entry.FileName));
            return [.. numbers.Where(static number => number >= 0).Order()];
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }

        static int NumberOfLog(ReadOnlySpan<char> name) => name is [_, _, _, _, .. ".raftlog"]
            && int.TryParse(name[..4], NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : -1;
    }

    /// <summary>Lists the whole backups in a node's folder, from their file names alone.</summary>
    public static IEnumerable<WholeFile> WholesIn(string node) =>
        from name in Find(Path.Combine(node, Wholes), WholeName())
        let time = Time(name, 5)
        where time is not null
        let key = new StreamKey((uint)Number(name, 1), (uint)Number(name, 2), (ulong)Number(name, 3))
        select new WholeFile(Path.Combine(node, Wholes, name.Value), key, Number(name, 4), time.Value);

    /// <summary>
    /// Lists the paths of the files in a node's folder that are still being written, or that a crash has left unfinished.
    /// </summary>
    public static IEnumerable<string> PartialsIn(string node) =>
        Find(node, PartialName()).Select(name => Path.Combine(node, name.Value));

    /// <summary>The files with which running restores keep retention from deleting what they read, and when each began.</summary>
    public static IEnumerable<(string Path, long Time)> HoldsIn(string root) =>
        from name in Find(root, HoldName())
        let time = Time(name, 1)
        where time is not null
        select (Path.Combine(root, name.Value), time.Value);

    /// <summary>
    /// Lists the paths of the receipts for a moment in Unix milliseconds: the files with which nodes have recorded that they were restored
    /// to that moment.
    /// </summary>
    public static IEnumerable<string> ReceiptsIn(string root, long moment) =>
        Find(root, ReceiptName()).Where(name => Time(name, 1) == moment).Select(name => Path.Combine(root, name.Value));

    /// <summary>Formats a time in Unix milliseconds as it appears in the names of files and folders.</summary>
    public static string Format(long time) =>
        DateTimeOffset.FromUnixTimeMilliseconds(time).ToString(TimeFormat, CultureInfo.InvariantCulture);

    /// <summary>
    /// Matches the names of a folder's files, or subfolders, against a pattern, in ordinal order; none if the folder is missing.
    /// </summary>
    private static Match[] Find(string folder, Regex pattern, bool areFolders = false)
    {
        try
        {
            string[] paths = areFolders ? Directory.GetDirectories(folder) : Directory.GetFiles(folder);
            return [.. paths.Order(StringComparer.Ordinal).Select(path => pattern.Match(Path.GetFileName(path))).Where(m => m.Success)];
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    /// <summary>Eight random hexadecimal digits, which keep names unique without coordination between the nodes.</summary>
    private static string RandomSuffix() => Guid.NewGuid().ToString("N")[..8];

    /// <summary>Parses a captured group of a matched name as a number.</summary>
    private static long Number(Match name, int group) => long.Parse(name.Groups[group].ValueSpan, CultureInfo.InvariantCulture);

    /// <summary>Parses a captured group of a matched name as a time in Unix milliseconds; null if it is no valid time.</summary>
    private static long? Time(Match name, int group) => DateTimeOffset.TryParseExact(
        name.Groups[group].ValueSpan, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? time.ToUnixTimeMilliseconds()
            : null;

    /// <summary>Matches the name of a node's folder, and captures the node's id.</summary>
    [GeneratedRegex("^node-([0-9]{1,10})-[0-9a-f]{8}$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex NodeName();

    /// <summary>Matches the name of a series' folder, and captures its counter and its start time.</summary>
    [GeneratedRegex("^log-([0-9]{6,9})-([0-9TZ]{19})-[0-9a-f]{8}$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex SeriesName();

    /// <summary>
    /// Matches the name of a whole backup, and captures the stream's id, identity and generation, the last index and the time.
    /// </summary>
    [GeneratedRegex(
        @"^([0-9]{1,10})-([0-9]{1,8})-([0-9]{1,18})-([0-9]{1,18})-([0-9TZ]{19})-[0-9a-f]{8}\.backup\.zst$",
        RegexOptions.None,
        Timeout.Infinite)]
    private static partial Regex WholeName();

    /// <summary>Matches the temporary name of a file that is being written.</summary>
    [GeneratedRegex(@"^\.[0-9a-f]{8}\.partial$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex PartialName();

    /// <summary>
    /// Matches the name of a hold file, with which a running restore keeps backups from expiring, and captures when it began.
    /// </summary>
    [GeneratedRegex(@"^restore-([0-9TZ]{19})-[0-9a-f]{8}\.hold$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex HoldName();

    /// <summary>
    /// Matches the name of a receipt, the file with which a node records a completed restore, and captures the restored moment.
    /// </summary>
    [GeneratedRegex(@"^restored-([0-9TZ]{19})-[0-9a-f]{8}\.json$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex ReceiptName();
}
