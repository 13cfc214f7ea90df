using System.Globalization;
using RaftActors.Internal.Diagnostics;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftActors.Node.Watching;

/// <summary>Streams and nodes for people: a row for each member of a stream, and one for each node that does not answer.</summary>
internal static class StatusTable
{
    private const string Health = "Health";
    private const int WrappedWidth = 20;
    private const int MaxBackupAgeSeconds = 10;

    private static readonly string[] Headings = ["Stream", "Node", "Address", "Role", "Term", "Commit", "Lag", Health, "Leader since"];
    private static readonly string[] LeastNeeded = ["Leader since", "Commit", "Term"];
    private static readonly Style Good = new(Color.Green);
    private static readonly Style Middling = new(Color.Yellow);
    private static readonly Style Bad = new(Color.Red);
    private static readonly Style Strong = new(decoration: Decoration.Bold);

    /// <summary>Makes the table.</summary>
    /// <param name="answers">What the nodes said.</param>
    /// <param name="maxRows">As many rows as there is room for. What needs somebody comes first.</param>
    /// <param name="width">The terminal's. A narrow one gets fewer columns, so that names and addresses stay in one piece.</param>
    public static IRenderable Make(IReadOnlyList<NodeAnswer> answers, int maxRows = int.MaxValue, int width = int.MaxValue)
    {
        List<Text[]> rows = [.. answers.Where(a => a.Trouble is not null).Select(RowOf), .. MembersOf(answers)];
        Text[][] shown = [.. rows.Take(maxRows)];
        List<int> columns = [.. Enumerable.Range(0, Headings.Length)];
        int[] widths = [.. columns.Select(column => WidthOf(column, shown))];
        for (int i = 0; i < LeastNeeded.Length && !Fits(); i++)
        {
            columns.Remove(Array.IndexOf(Headings, LeastNeeded[i]));
        }

        Table table = new Table().Border(TableBorder.Simple);
        foreach (string heading in columns.Select(column => Headings[column]))
        {
            table.AddColumn(new TableColumn(heading)
            {
                Alignment = heading is "Term" or "Commit" or "Lag" ? Justify.Right : Justify.Left,
                NoWrap = heading != Health && Fits(),
                Padding = new Padding(1, 0, 0, 0),
            });
        }

        foreach (Text[] row in shown)
        {
            table.AddRow(columns.Select(column => row[column]));
        }

        if (rows.Count > maxRows)
        {
            table.Caption(new TableTitle($"{rows.Count - maxRows} more rows do not fit."));
        }

        MemberReport[] members = [.. answers.SelectMany(a => a.Reports)];
        IRenderable?[] parts = [table, SqliteOf(members), BackupsOf(members), RollbackOf(members)];
        return new Rows(parts.OfType<IRenderable>());

        // Each column has a space and a separator before it, and the table ends with one more.
        bool Fits() => columns.Sum(column => widths[column] + 2) < width;
    }

    /// <summary>What a column needs. Only the reason for a health is wrapped.</summary>
    private static int WidthOf(int column, Text[][] rows)
    {
        int longest = rows.Select(row => row[column].Length).Append(Headings[column].Length).Max();
        return Headings[column] == Health ? Math.Min(longest, WrappedWidth) : longest;
    }

    /// <summary>Null if no member reports a state in SQLite.</summary>
    private static Text? SqliteOf(MemberReport[] members)
    {
        string[] versions =
        [
            .. members.Where(m => m.SqliteVersion is not null).OrderBy(m => m.NodeId).GroupBy(m => m.SqliteVersion, m => m.NodeId)
                .Select(nodes => $"{nodes.Key} on node {string.Join(", ", nodes.Distinct())}"),
        ];
        Style style = versions.Length > 1 ? Middling : Style.Plain;
        return versions is [] ? null : Cell($"SQLite {string.Join("; ", versions)}", style);
    }

    /// <summary>Null if no node writes any.</summary>
    private static Text? BackupsOf(MemberReport[] members) => ClusterFacts.BackupAgeOf(members) is { } age
        ? Cell($"The backups are {age} s behind.", age > MaxBackupAgeSeconds ? Middling : Style.Plain)
        : null;

    /// <summary>Null if no node is of a release that says.</summary>
    private static Text? RollbackOf(MemberReport[] members)
    {
        // A node that was rolled back too late has other types than the finalized ones, like the first node of a deployment.
        if (members.Any(m => m.RollbackPossible is not null)
            && NodesOf(m => m.KnownHealth == StreamHealth.NeedsUpgrade) is { Length: > 0 } paused)
        {
            return Cell(
                $"Rollback: not possible past the finalized build. Deploy that build where a member needs an upgrade: {paused}", Middling);
        }

        // Only a leader that runs the new build asks the nodes.
        string waitsFor = members.Max(m => m.FinalizationWaitsFor) ?? $"the build on {NodesOf(m => m.RollbackPossible == true)}";
        return members.Any(m => m.RollbackPossible == true) ? Cell($"Rollback: possible. Not finalized: {waitsFor}", Middling)
            : members.Any(m => m.RollbackPossible == false)
                ? Cell("These nodes run the finalized build. A rollback past it is not possible.")
            : null;

        string NodesOf(Func<MemberReport, bool> filter) =>
            string.Join(", ", members.Where(filter).Select(m => m.NodeId).Distinct().Order().Select(id => $"node {id}"));
    }

    private static IEnumerable<Text[]> MembersOf(IReadOnlyList<NodeAnswer> answers)
    {
        (string Address, MemberReport Report)[] all = [.. answers.SelectMany(a => a.Reports.Select(r => (a.Address, r)))];
        var streams = all.GroupBy(m => m.Report.StreamId)
            .OrderBy(s => s.All(m => IsWell(m.Report)))
            .ThenBy(s => s.First().Report.Name, StringComparer.Ordinal)
            .ThenBy(s => s.Key);
        foreach (IGrouping<uint, (string Address, MemberReport Report)> stream in streams)
        {
            foreach ((string address, MemberReport member) in stream.OrderBy(m => m.Report.NodeId))
            {
                // By history: a member that a forced recovery or a restore has left behind may have committed more.
                long committed = stream.Select(m => m.Report).Where(member.SharesHistoryWith).Max(report => report.Commit);
                yield return RowOf(address, member, EntryCounter.Between(member.Applied, committed));
            }
        }
    }

    private static Text[] RowOf(NodeAnswer silent) =>
    [
        Cell("?"), Cell("?"), Cell(silent.Address), Cell("?"), Cell("?"), Cell("?"), Cell("?"), ReasonCell(silent.Trouble!, Bad), Cell(""),
    ];

    private static Text[] RowOf(string address, MemberReport member, long? lag) =>
    [
        Cell(member.Name),
        Cell(Number(member.NodeId)),
        Cell(address),
        Cell(member.Role, member.IsLeader ? Strong : Style.Plain),
        Cell(Number(member.Term)),
        Cell(Number(member.Commit)),
        Cell(lag is { } known ? Number(known) : "?", lag == 0 ? Style.Plain : Middling),
        ReasonCell(HealthOf(member), IsBad(member) ? Bad : IsWell(member) ? Good : Middling),
        Cell(member.IsLeader && member.LeaderSince is { } since ? TimeOf(since) : ""),
    ];

    private static bool IsWell(MemberReport member) => member.IsReady && member.KnownHealth == StreamHealth.Healthy;

    private static bool IsBad(MemberReport member) =>
        member.KnownHealth is StreamHealth.Failed or StreamHealth.Diverged or StreamHealth.Disputed or StreamHealth.Stalled;

    private static string HealthOf(MemberReport member) =>
        (member.HealthReason ?? member.Failure) is { Length: > 0 } reason ? $"{member.Health}: {reason}"
        : member.IsReady ? member.Health
        : $"{member.Health}, not ready";

    private static string TimeOf(DateTimeOffset time)
    {
        DateTimeOffset local = time.ToLocalTime();
        return local.ToString(local.Date == DateTimeOffset.Now.Date ? "HH:mm:ss" : "yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static Text Cell(string text, Style? style = null) => new(TerminalText.Short(text), style);

    private static Text ReasonCell(string text, Style style) => new(TerminalText.Reason(text), style);
}
