using System.Globalization;
using System.Text.Json;
using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Node.Watching;
using Spectre.Console;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>The table that <c>raftactors status</c> shows to people.</summary>
public sealed class StatusTableSpec
{
    private const string Hostile = "orders\u001b[2J\u009b2J\u202e\r\n\u0007[red]";

    [Fact]
    public void Rows_must_show_how_far_each_member_is_behind_and_who_does_not_answer()
    {
        string[] lines = Shown(StatusTable.Make(
        [
            new NodeAnswer("a:1", [Report(1, "leader", commit: 50, applied: 50)], null),
            new NodeAnswer("b:1", [], "did not answer within 3 s."),
            new NodeAnswer("c:1", [Report(3, "follower", commit: 45, applied: 42)], null),
        ]));

        Assert.Equal(["?", "?", "b:1", "?", "?", "?", "?", "did not answer within 3 s."], Cells(lines, "b:1"));
        Assert.Equal(["orders", "1", "a:1", "leader", "7", "50", "0", "healthy"], Cells(lines, "a:1"));
        Assert.Equal(["orders", "3", "c:1", "follower", "7", "45", "8", "healthy"], Cells(lines, "c:1"));
    }

    [Theory]
    [InlineData(120, null, "7|50|0|healthy")]
    [InlineData(80, null, "7|50|0|healthy")]
    [InlineData(71, null, "7|0|healthy")]
    [InlineData(80, "founding the stream needs all of voters 1,2,3; node 3 has not answered", "0|healthy: founding the")]
    public void Narrow_terminal_must_get_fewer_columns_and_whole_words(int width, string? reason, string rest)
    {
        MemberReport member = Report(1, "follower", 50, 50) with { Stream = "raft-persistence", HealthReason = reason };
        string[] lines = Shown(StatusTable.Make([new NodeAnswer("localhost:4001", [member], null)], width: width), width);

        Assert.Equal($"raft-persistence|1|localhost:4001|follower|{rest}", string.Join('|', Cells(lines, "localhost:4001")));
        Assert.All(reason?.Split(' ') ?? [], word => Assert.Contains(lines, line => line.Contains(word, StringComparison.Ordinal)));
    }

    [Fact]
    public void Indexes_that_a_restore_has_skipped_must_not_count_as_lag()
    {
        const long Restored = 68_808_130_691_083;
        MemberReport[] members =
        [
            Report(1, "leader", Restored, Restored) with { Identity = "02" },
            Report(2, "follower", Restored, Restored - 3) with { Identity = "02" },
            Report(3, "follower", 0, 0),
            Report(4, "follower", 9, 9) with { Identity = "01" },
        ];

        string[] lines = Shown(StatusTable.Make([.. members.Select(member => new NodeAnswer($"host:{member.NodeId}", [member]))]));

        Assert.Equal(["0", "3", "?", "0"], members.Select(member => Cells(lines, $"host:{member.NodeId}")[6]));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(100_000)]
    public void Long_reason_must_keep_its_remedy(int words)
    {
        string reason = $"{string.Concat(Enumerable.Repeat("cause ", words))}so do THIS";
        MemberReport member = Report(1, "follower", 1, 1) with { HealthReason = reason };

        string[] lines = Shown(StatusTable.Make([new NodeAnswer("a:1", [member])]));

        Assert.Contains(lines, line => line.Contains("THIS", StringComparison.Ordinal));
        Assert.InRange(lines.Length, 1, 20);
    }

    [Fact]
    public void Member_of_a_history_that_was_left_must_not_make_the_others_late()
    {
        string[] lines = Shown(StatusTable.Make(
        [
            new NodeAnswer("a:1", [Report(1, "leader", commit: 50, applied: 50, generation: 1)], null),
            new NodeAnswer("b:1", [Report(2, "follower", commit: 90, applied: 90)], null),
        ]));

        Assert.Equal("0", Cells(lines, "a:1")[6]);
        Assert.Equal("0", Cells(lines, "b:1")[6]);
    }

    [Theory]
    [InlineData(true, "Rollback: possible. Not finalized: node 4 is down")]
    [InlineData(false, "These nodes run the finalized build. A rollback past it is not possible.")]
    public void Last_line_must_say_whether_a_rollback_is_possible(bool isPossible, string line)
    {
        MemberReport old = Report(1, "leader", 1, 1) with { RollbackPossible = false };
        MemberReport other = old with { NodeId = 2, RollbackPossible = isPossible, FinalizationWaitsFor = "node 4 is down" };

        Assert.Contains(line, Shown(StatusTable.Make([new NodeAnswer("a:1", [old, other], null)])).Select(l => l.Trim()));
    }

    [Theory]
    [InlineData("healthy", "Rollback: possible. Not finalized: the build on node 2")]
    [InlineData("needs-upgrade", "not possible past the finalized build. Deploy that build where a member needs an upgrade: node 2")]
    public void Last_line_must_tell_a_first_new_follower_from_one_that_was_rolled_back_too_late(string health, string line)
    {
        MemberReport leader = Report(1, "leader", 1, 1) with { RollbackPossible = false };
        MemberReport other = leader with { NodeId = 2, Health = health, RollbackPossible = true };

        Assert.Contains(
            Shown(StatusTable.Make([new NodeAnswer("a:1", [leader, other], null)])), l => l.Contains(line, StringComparison.Ordinal));
    }

    [Fact]
    public void Texts_of_nodes_must_not_steer_the_terminal()
    {
        MemberReport report = Report(1, Hostile, commit: 1, applied: 1) with { Stream = Hostile, Health = Hostile, HealthReason = Hostile };
        string shown = string.Join('\n', Shown(StatusTable.Make([new NodeAnswer("a:1", [report], Hostile)])));

        Assert.Contains("orders\uFFFD[2J\uFFFD2J\uFFFD\uFFFD\uFFFD\uFFFD[red]", shown, StringComparison.Ordinal);
        Assert.DoesNotContain(shown, c => (char.IsControl(c) && c != '\n') || c == '\u202e');
    }

    [Fact]
    public void What_does_not_fit_must_be_counted_and_what_needs_somebody_come_first()
    {
        MemberReport[] reports = [.. Enumerable.Range(1, 9).Select(id => Report(1, "leader", 1, 1) with { StreamId = (uint)id, Stream = $"s{id}" })];
        reports[6] = reports[6] with { Ready = false, Health = "failed" };
        string[] lines = Shown(StatusTable.Make([new NodeAnswer("a:1", reports, null)], maxRows: 2));

        Assert.Equal(["s7", "s1"], lines.Where(l => l.Contains("a:1", StringComparison.Ordinal)).Select(l => l.Trim().Split(' ')[0]));
        Assert.Contains(lines, l => l.Contains("7 more rows do not fit", StringComparison.Ordinal));
    }

    [Fact]
    public void Leader_must_have_the_time_since_when_it_leads()
    {
        DateTimeOffset today = new(DateTime.Now.Date.AddHours(1)), before = today.AddDays(-2);
        string[] lines = Shown(StatusTable.Make(
        [
            new NodeAnswer("a:1", [Report(1, "leader", 1, 1) with { LeaderSince = today }], null),
            new NodeAnswer("b:1", [Report(2, "leader", 1, 1) with { LeaderSince = before, StreamId = 2 }], null),
            new NodeAnswer("c:1", [Report(3, "follower", 1, 1) with { LeaderSince = today }], null),
        ]));

        Assert.Equal("01:00:00", Cells(lines, "a:1")[^1]);
        Assert.Equal(before.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture), Cells(lines, "b:1")[^1]);
        Assert.Equal("healthy", Cells(lines, "c:1")[^1]);
    }

    [Fact]
    public void Status_of_another_version_must_be_read_and_what_is_none_refused()
    {
        MemberReport? older = MemberReport.TryRead("""{"stream_id":1,"node_id":2,"role":"leader","health":"healthy","new_key":[1]}""");

        Assert.Equal(("1", true), (older?.Name, older?.IsReady));
        Assert.Null(MemberReport.TryRead("""{"stream_id":"x"}"""));
        Assert.Null(MemberReport.TryRead("\u001b[2J"));
    }

    [Fact]
    public void Versions_of_SQLite_must_be_shown_with_their_nodes()
    {
        string[] lines = Shown(StatusTable.Make([With(1, "3.50.4"), With(2, "3.53.3"), With(3, "3.50.4")]));

        Assert.Contains("SQLite 3.50.4 on node 1, 3; 3.53.3 on node 2", lines.Select(line => line.Trim()));

        static NodeAnswer With(uint node, string sqlite) =>
            new($"localhost:400{node}", [Report(node, "follower", 50, 50) with { SqliteVersion = sqlite }], null);
    }

    private static MemberReport Report(uint node, string role, long commit, long applied, uint generation = 0) =>
        MemberReport.TryRead(JsonSerializer.Serialize(new
        {
            stream_id = 1,
            stream = "orders",
            node_id = node,
            role,
            term = 7,
            health = "healthy",
            ready = true,
            commit,
            applied,
            generation,
        }))!;

    private static string[] Shown(Spectre.Console.Rendering.IRenderable table, int width = 400)
    {
        StringWriter text = new();
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings { Ansi = AnsiSupport.No, Out = new AnsiConsoleOutput(text) });
        console.Profile.Width = width;
        console.Write(table);
        return text.ToString().Split('\n');
    }

    private static string[] Cells(string[] lines, string address) =>
        lines.Single(l => l.Contains(address, StringComparison.Ordinal)).Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
