using System.Collections.Concurrent;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>Real processes with two real versions of SQLite.</summary>
public sealed class SqliteUpdateSpec(ITestOutputHelper output) : IDisposable
{
    private const string Older = OlderSqlite.Version;
    private const string NotApplied = $"but not with {Older} on this member";

    private const string Tables = """
        CREATE TABLE IF NOT EXISTS notes (id TEXT PRIMARY KEY, text TEXT, a DEFAULT 1, b DEFAULT 1);
        CREATE TABLE IF NOT EXISTS numbers AS WITH RECURSIVE n (v) AS (SELECT 1 UNION ALL SELECT v + 1 FROM n LIMIT 3000) SELECT v FROM n;
        CREATE INDEX IF NOT EXISTS thirds ON numbers (CAST(v / 3.0 AS TEXT))
        """;

    private const string Everything = """
        SELECT Id || ' ' || Reading FROM Meters UNION ALL SELECT id || ' ' || text FROM notes
        UNION ALL SELECT name || ' ' || sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY 1
        """;

    private const string Thirds = "SELECT third FROM a UNION ALL SELECT third FROM b";
    private const string NewerFunction = "json_array_insert('[2]', '$[0]', 1)";
    private const string CheapOnNewer = "(SELECT count(*) FROM numbers a WHERE EXISTS (SELECT 1 FROM numbers b WHERE b.v = a.v))";

    private static readonly string Newer = OlderSqlite.Newer;

    private readonly MeterNodes _nodes = new(output);

    // By the id of each acknowledged write: a text that its row must have.
    private readonly ConcurrentDictionary<string, string> _acknowledged = new();
    private volatile bool _isOver;
    private int _lastId;

    public void Dispose()
    {
        _isOver = true;
        _nodes.Dispose();
    }

    [Fact]
    public async Task A_rolling_update_and_its_rollback_must_lose_no_write_and_need_no_operator()
    {
        await FoundAsync();
        await RefusesAsync(NewerFunction, "no such function");
        await RefusesAsync(CheapOnNewer, "MaxCommandSteps");
        Task load = Task.WhenAll(MeterNodes.All.Select(LoadAsync));

        await DeployAsync(1, Newer, updated: [1]);
        Assert.DoesNotContain(_nodes.Lines, line => line.Contains(NotApplied, StringComparison.Ordinal));
        await _nodes.ExecuteAsync(1, "ALTER TABLE notes ALTER COLUMN a SET NOT NULL");
        await Task.WhenAll(_nodes.LoggedAsync(2, NotApplied), _nodes.LoggedAsync(3, NotApplied));
        await DeployAsync(2, Newer, updated: [1, 2]);
        await DeployAsync(3, Newer, updated: [1, 2, 3]);

        await DeployAsync(1, Older, updated: [2, 3]);
        await DeployAsync(2, Older, updated: [3]);
        await _nodes.ExecuteAsync(3, "ALTER TABLE notes ALTER COLUMN b SET NOT NULL");
        DateTimeOffset alteredAt = DateTimeOffset.UtcNow;
        await DeployAsync(3, Older, updated: []);

        _isOver = true;
        await load;
        string[] rows = await EqualRowsAsync();
        Assert.Contains(rows, row => row.Contains("a DEFAULT 1 NOT NULL, b DEFAULT 1 NOT NULL", StringComparison.Ordinal));
        await Task.WhenAll(MeterNodes.All.Select(node => _nodes.GetAsync(node, "/status/meters", $"Healthy with {Older}")));
        Assert.DoesNotContain(_nodes.Lines, line => line.Contains("damaged", StringComparison.Ordinal));
        Assert.DoesNotContain(_nodes.Lines, line => line.Contains("differs from the majority", StringComparison.Ordinal));

        // The older library cannot replay that DDL. It need not, because a whole backup follows each change of the library.
        await Poll.UntilAsync(() => _nodes.HasWholeBackupAfter(alteredAt));
        await StopAndRestoreAsync();
        _nodes.Start(4, Older);
        Assert.Equal(rows, await _nodes.QueryAsync(4, Everything));
    }

    [Fact]
    public async Task Statuses_backups_and_divergences_must_name_the_versions_and_a_restore_must_warn_of_another()
    {
        await FoundAsync();
        string recorded = $"\"sqlite_version\":\"{Older}\"";
        (await _nodes.ToolAsync(1, "status")).MustBe(0, recorded);
        (await _nodes.ToolAsync(1, "backup", "--stream", "shares", "--out", _nodes.Folder.File("shares.backup"))).MustBe(0, recorded);

        await _nodes.SendAsync(1, HttpMethod.Post, "/shares");
        await Poll.UntilAsync(() => TrySaveAsync(1));
        string[] rows = await _nodes.QueryAsync(1, Everything);
        (await StopAndRestoreAsync()).MustBe(0, recorded).MustBe(0, $"replay SQL that was applied with SQLite {Older}, in");
        _nodes.Start(4, Newer);
        string warning = $"were applied with SQLite {Older}, and this node replays them with {Newer}";
        Assert.StartsWith("Degraded", (await _nodes.GetAsync(4, "/status/shares", warning)).Body);
        await _nodes.LoggedAsync(4, warning);
        Assert.Equal(rows, await _nodes.QueryAsync(4, Everything));
        await _nodes.DeployAsync(4, Newer);
        await _nodes.GetAsync(4, "/status/shares", "Healthy");
        await _nodes.KillAsync(4);

        Start(Older, Older, Newer);
        await _nodes.GetAsync(3, "/status/shares", "Healthy");
        await _nodes.SendAsync(1, HttpMethod.Post, "/shares");
        string report = (await _nodes.GetAsync(3, "/status/shares", "Diverged")).Body;
        Assert.Matches($@"member 1 has \w+ with SQLite {Older}", report);
        Assert.Matches($@"member 3 has \w+ with SQLite {Newer} after {Older}", report);

        // An operator's change runs on no draft, so the database diverges too. That one repairs itself.
        const string Change = "REPLACE INTO notes (id, text) VALUES ('third', 1.0 / 3)";
        await _nodes.ToolAsync(1, "sql", "--stream", "meters", Change, "--confirm", "change 1 row in meters");
        await _nodes.LoggedAsync(3, "Versions of SQLite have differed");
        await _nodes.GetAsync(3, "/status/meters", "Healthy");
        Assert.Equal(["0.333333333333333"], await _nodes.QueryAsync(3, "SELECT text FROM notes"));
        await _nodes.GetAsync(3, "/status/shares", "Diverged");
    }

    [Fact]
    public async Task Writes_that_each_need_their_own_library_must_reach_a_starting_node_and_a_restore()
    {
        Start(Older, Older, Newer);
        await _nodes.SendAsync(3, HttpMethod.Post, "/schema");
        await _nodes[3].TerminateAsync();
        await _nodes.ExecuteAsync(1, Third("a"));

        // The node has to fetch the state while its start-up code waits.
        _nodes.Start(3, Newer, "--CreatesSchema=true");
        await _nodes.ExecuteAsync(3, Third("b"));
        string[] thirds = await _nodes.QueryAsync(1, Thirds);
        Assert.Equal(2, thirds.Distinct().Count());

        // No library can replay both writes, and neither may be skipped. Each continues where the other has stopped.
        (await StopAndRestoreAsync()).MustBe(0, $"{Older}, {Newer}");
        _nodes.Start(4, Older);
        Assert.Contains($"with SQLite {Newer} on its own node", (await _nodes.GetAsync(4, "/status/meters", "Failed")).Body);
        await _nodes.KillAsync(4);
        _nodes.Start(4, Newer);
        Assert.Equal(thirds, await _nodes.QueryAsync(4, Thirds));
    }

    private static string Third(string table) => $"CREATE TABLE IF NOT EXISTS {table} AS SELECT CAST(1.0 / 3 AS TEXT) AS third";

    private static string Note(string id, string value) => MeterNodes.PathOf($"INSERT INTO notes (id, text) VALUES ('{id}', {value})");

    private void Start(params string[] versions) => Array.ForEach(MeterNodes.All, node => _nodes.Start(node, versions[node - 1]));

    private async Task FoundAsync()
    {
        Start(Older, Older, Older);
        await _nodes.SendAsync(1, HttpMethod.Post, "/schema");
        await _nodes.ExecuteAsync(1, Tables);
    }

    private Task<WebReply> RefusesAsync(string value, string error) =>
        _nodes.SendAsync(1, HttpMethod.Post, Note("refused", value), reply => reply.Body.Contains(error, StringComparison.Ordinal));

    /// <summary>After the step, each node must acknowledge each kind of write that its library can run.</summary>
    private async Task DeployAsync(int node, string sqlite, int[] updated)
    {
        await _nodes.DeployAsync(node, sqlite);
        await Task.WhenAll(MeterNodes.All.Select(writer => Poll.UntilAsync(() => TrySaveAsync(writer))));
        foreach (int writer in updated)
        {
            await Poll.UntilAsync(() => TryNoteAsync(writer, NewerFunction, "[1,2]"));
            await Poll.UntilAsync(() => TryNoteAsync(writer, CheapOnNewer, "3000"));
        }
    }

    private async Task LoadAsync(int node)
    {
        while (!_isOver)
        {
            await TrySaveAsync(node);
            if (await TryNoteAsync(node, NewerFunction, "[1,2]"))
            {
                await TryNoteAsync(node, CheapOnNewer, "3000");
            }

            // The node that starts needs the processors.
            await Task.Delay(150);
        }
    }

    private Task<bool> TrySaveAsync(int node) => TryWriteAsync(node, id => $"/meters/{id}", "0.333333333333333");

    private Task<bool> TryNoteAsync(int node, string value, string expected) => TryWriteAsync(node, id => Note(id, value), expected);

    private async Task<bool> TryWriteAsync(int node, Func<string, string> pathOf, string expected)
    {
        string id = $"{Interlocked.Increment(ref _lastId)}";
        return await _nodes.TrySendAsync(node, HttpMethod.Post, pathOf(id)) is { IsSuccess: true } && _acknowledged.TryAdd(id, expected);
    }

    private async Task<string[]> EqualRowsAsync()
    {
        string[][] all = await Task.WhenAll(MeterNodes.All.Select(node => _nodes.QueryAsync(node, Everything)));
        Assert.All(all, rows => Assert.Equal(all[0], rows));
        Dictionary<string, string> byId = all[0].Select(row => row.Split(' ', 2)).ToDictionary(row => row[0], row => row[1]);
        Assert.All(_acknowledged, write => Assert.Contains(write.Value, byId[write.Key]));

        // Each library has written its own text for a third.
        Assert.Equal(2, byId.Values.Where(text => text.Contains("0.333", StringComparison.Ordinal)).Distinct().Count());
        _nodes.Note($"{_acknowledged.Count} writes were acknowledged");
        return all[0];
    }

    /// <summary>A node that stops saves its last entries. They become node 4.</summary>
    private async Task<ProcessResult> StopAndRestoreAsync()
    {
        await Task.WhenAll(MeterNodes.All.Select(node => _nodes[node].TerminateAsync()));
        return (await _nodes.RestoreAsync(4)).MustBe(0);
    }
}
