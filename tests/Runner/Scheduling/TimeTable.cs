using System.Globalization;

namespace RaftActors.Runner.Scheduling;

/// <summary>The measured times of each project in each tier, as <c>Times.txt</c> has them.</summary>
internal sealed class TimeTable
{
    public const string File = "tests/Runner/Times.txt";

    private const int UnmeasuredSeconds = 60;

    private static readonly Tiers[] SingleTiers = [Tiers.Quick, Tiers.Full, Tiers.Extended, Tiers.Search];

    private readonly string[] _comments;
    private readonly Dictionary<(Tiers Tier, string Project), ProjectTime> _rows = [];

    public TimeTable(params string[] lines)
    {
        _comments = [.. lines.Where(line => line.StartsWith('#'))];
        foreach (string line in lines.Except([.. _comments, ""]))
        {
            string[] cells = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (cells is not [var tier, var project, var wall, var processor, ("real" or "virtual") and var clock])
            {
                throw new FormatException($"{File} has a line that is no row of the table: {line}");
            }

            _rows[(Enum.Parse<Tiers>(tier), project)] = new ProjectTime(project, Number(wall), Number(processor), clock == "virtual");
        }
    }

    public IEnumerable<string> Lines =>
    [
        .. _comments,
        .. _rows.OrderBy(row => row.Key.Tier).ThenBy(row => row.Key.Project, StringComparer.Ordinal).Select(row =>
            $"{row.Key.Tier,-9} {row.Key.Project,-38} {row.Value.Wall,5} {row.Value.Processor,10}  {ClockOf(row.Value)}"),
    ];

    /// <summary>The sum over the tiers. One that has not been measured counts as much as the project's full tier, or a minute.</summary>
    public ProjectTime Of(string project, Tiers tiers)
    {
        ProjectTime?[] rows = [.. SingleTiers.Where(tier => tiers.HasFlag(tier)).Select(tier => Row(tier) ?? Row(Tiers.Full))];
        int wall = rows.Sum(row => row?.Wall ?? UnmeasuredSeconds);
        int processor = rows.Sum(row => row?.Processor ?? UnmeasuredSeconds);
        return new ProjectTime(project, wall, processor, IsVirtual(project));

        ProjectTime? Row(Tiers tier) => _rows.GetValueOrDefault((tier, project));
    }

    public void Record(Tiers tier, string project, double wall, double processor) =>
        _rows[(tier, project)] = new ProjectTime(project, (int)Math.Ceiling(wall), (int)Math.Ceiling(processor), IsVirtual(project));

    private static int Number(string cell) => int.Parse(cell, CultureInfo.InvariantCulture);

    private static string ClockOf(ProjectTime row) => row.IsVirtual ? "virtual" : "real";

    private bool IsVirtual(string project) => _rows.Values.Any(row => row.Project == project && row.IsVirtual);
}
