using System.Globalization;
using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The names in a backup folder. Whatever has another name is not ours. docs/internals/formats.md shows the layout.</summary>
/// <remarks>Every method that lists a folder blocks, and finds nothing in one that does not exist.</remarks>
internal static partial class FolderLayout
{
    public const string Wholes = "whole";

    private const string TimeFormat = "yyyyMMdd'T'HHmmssfff'Z'";

    public static string NewNode(NodeId node) => $"node-{node}-{Token()}";

    public static string NewSeries(int counter, long time) => FormattableString.Invariant($"log-{counter:D6}-{Format(time)}-{Token()}");

    public static string LogFile(int number) => FormattableString.Invariant($"{number:D4}.raftlog");

    public static string NewWhole(StreamKey key, long index, long time) =>
        FormattableString.Invariant($"{key.Id}-{key.Identity}-{key.Generation}-{index}-{Format(time)}-{Token()}.backup.zst");

    public static string NewPartial() => $".{Token()}.partial";

    public static string NewHold(long time) => $"restore-{Format(time)}-{Token()}.hold";

    public static string NewReceipt(long moment) => $"restored-{Format(moment)}-{Token()}.json";

    /// <summary>The backup folder itself, or those directly below a folder into which several were copied.</summary>
    public static string[] RootsIn(string folder) => NodesIn(folder).Any() || !Directory.Exists(folder)
        ? [folder]
        : [.. Directory.GetDirectories(folder).Where(below => Path.GetFileName(below) != "lost+found" && NodesIn(below).Any())];

    public static bool IsNode(string name) => NodeName().IsMatch(name);

    /// <summary>The folders of the nodes.</summary>
    public static IEnumerable<(string Name, NodeId Node)> NodesIn(string root) =>
        from name in Find(root, NodeName(), areFolders: true)
        where uint.TryParse(name.Groups[1].ValueSpan, CultureInfo.InvariantCulture, out _)
        select (name.Value, new NodeId((uint)Number(name, 1)));

    /// <summary>The paths of the nodes' folders in all of <see cref="RootsIn"/>.</summary>
    public static IEnumerable<string> NodeFoldersBelow(string folder) =>
        RootsIn(folder).SelectMany(NodesIn, static (root, node) => Path.Combine(root, node.Name));

    /// <summary>A node's series of log files, oldest first.</summary>
    public static (string Name, int Counter, long Time)[] SeriesIn(string node) =>
    [
        .. from name in Find(node, SeriesName(), areFolders: true)
           let time = Time(name, 2)
           where time is not null
           orderby Number(name, 1)
           select (name.Value, (int)Number(name, 1), time.Value),
    ];

    /// <summary>The numbers of the files in a series, ascending.</summary>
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

    public static IEnumerable<WholeFile> WholesIn(string node) =>
        from name in Find(Path.Combine(node, Wholes), WholeName())
        let time = Time(name, 5)
        where time is not null
        let key = new StreamKey((uint)Number(name, 1), (uint)Number(name, 2), (ulong)Number(name, 3))
        select new WholeFile(Path.Combine(node, Wholes, name.Value), key, Number(name, 4), time.Value);

    public static IEnumerable<string> PartialsIn(string node) =>
        Find(node, PartialName()).Select(name => Path.Combine(node, name.Value));

    /// <summary>The files with which running restores keep retention from deleting what they read, and when each began.</summary>
    public static IEnumerable<(string Path, long Time)> HoldsIn(string root) =>
        from name in Find(root, HoldName())
        let time = Time(name, 1)
        where time is not null
        select (Path.Combine(root, name.Value), time.Value);

    /// <summary>The files with which nodes have noted that they were restored to a moment.</summary>
    public static IEnumerable<string> ReceiptsIn(string root, long moment) =>
        Find(root, ReceiptName()).Where(name => Time(name, 1) == moment).Select(name => Path.Combine(root, name.Value));

    /// <summary>A time as it is in names.</summary>
    public static string Format(long time) =>
        DateTimeOffset.FromUnixTimeMilliseconds(time).ToString(TimeFormat, CultureInfo.InvariantCulture);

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

    private static string Token() => Guid.NewGuid().ToString("N")[..8];

    private static long Number(Match name, int group) => long.Parse(name.Groups[group].ValueSpan, CultureInfo.InvariantCulture);

    private static long? Time(Match name, int group) => DateTimeOffset.TryParseExact(
        name.Groups[group].ValueSpan, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? time.ToUnixTimeMilliseconds()
            : null;

    [GeneratedRegex("^node-([0-9]{1,10})-[0-9a-f]{8}$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex NodeName();

    [GeneratedRegex("^log-([0-9]{6,9})-([0-9TZ]{19})-[0-9a-f]{8}$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex SeriesName();

    [GeneratedRegex(
        @"^([0-9]{1,10})-([0-9]{1,8})-([0-9]{1,18})-([0-9]{1,18})-([0-9TZ]{19})-[0-9a-f]{8}\.backup\.zst$",
        RegexOptions.None,
        Timeout.Infinite)]
    private static partial Regex WholeName();

    [GeneratedRegex(@"^\.[0-9a-f]{8}\.partial$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex PartialName();

    [GeneratedRegex(@"^restore-([0-9TZ]{19})-[0-9a-f]{8}\.hold$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex HoldName();

    [GeneratedRegex(@"^restored-([0-9TZ]{19})-[0-9a-f]{8}\.json$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex ReceiptName();
}
