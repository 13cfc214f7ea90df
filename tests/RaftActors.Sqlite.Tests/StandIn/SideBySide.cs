using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>The calls of one seed. Each runs on a replicated database and on Microsoft.Data.Sqlite, and must answer alike.</summary>
internal sealed class SideBySide(DatabaseNode node, int seed) : IDisposable
{
    private const string Objects = "FROM sqlite_schema WHERE name <> '_raft' AND name NOT GLOB 'sqlite_*'";

    private readonly Random _random = new(seed);
    private readonly Side _ours = new(node.OpenEmpty());
    private readonly Side _plain = new(DatabaseNode.OpenPlain());
    private readonly List<string> _history = [];

    /// <summary>The number of statements that have run on both sides without an error.</summary>
    public int Successes { get; private set; }

    private bool IsInTransaction => _plain.Transaction?.Connection is not null;

    public async Task RunAsync(int calls)
    {
        const string Own = "CREATE TABLE t (a UNIQUE); CREATE TABLE mark (id INTEGER PRIMARY KEY AUTOINCREMENT)";
        string setup = $"{Own}; {new DrawnSql(_random, "<setup>").Text}";
        await CallAsync(setup, side => side.Connection.Execute(setup));
        await AlignCountersAsync();
        for (int i = 0; i < calls; i++)
        {
            await DrawCallAsync();
        }

        await EndTransactionAsync(commits: true);
        await CompareContentsAsync();

        // Last, because connections load new statistics at different times, and a plan decides the order of rows.
        await ExecuteAsync("ANALYZE <table>");
        await CompareRowsAsync("SELECT * FROM sqlite_stat1 ORDER BY 1, 2");
    }

    public void Dispose()
    {
        _ours.Connection.Dispose();
        _plain.Connection.Dispose();
    }

    private static async Task<string> AnswerAsync(Side side, Func<Side, Task<string>> call)
    {
        try
        {
            return await call(side);
        }
        catch (Exception e)
        {
            return Answers.Show(e);
        }
    }

    private static bool IsError(string answer) => answer.StartsWith("error ", StringComparison.Ordinal);

    private static bool HasAny(DrawnSql sql, params string[] words) =>
        Array.Exists(words, word => sql.Text.Contains(word, StringComparison.OrdinalIgnoreCase));

    private Task DrawCallAsync()
    {
        string point = _random.Next(2) == 0 ? "one" : "Two";
        IsolationLevel level = _random.Next(2) == 0 ? IsolationLevel.ReadCommitted : IsolationLevel.Unspecified;
        return _random.Next(100) switch
        {
            < 5 => CallAsync($"begin {level}", side => side.Transaction = side.Connection.BeginTransaction(level)),
            < 11 when IsInTransaction => EndTransactionAsync(commits: _random.Next(4) > 0),
            < 17 when IsInTransaction => ExecuteAsync("<savepoint>"),
            < 20 when IsInTransaction => CallAsync($"save {point}", side => side.Transaction!.Save(point)),
            20 => CallAsync($"release {point}", side => side.Transaction?.Release(point)),
            21 or 22 => CallAsync($"roll back to {point}", side => side.Transaction?.Rollback(point)),
            23 => CallAsync("use the last transaction", side => side.Connection.Execute("DELETE FROM log", null, side.Transaction)),
            24 => CallAsync("call a procedure", side => side.Connection.Execute("SELECT 1", commandType: CommandType.StoredProcedure)),
            25 => CompareAsync("describe", side => Task.FromResult($"{side.Connection.ServerVersion} {side.Connection.Database}")),
            26 or 27 => ExecuteAsync(ListedRefusal.All[_random.Next(ListedRefusal.All.Length)].Example),
            >= 92 => ExecuteAsync("<script>"),
            _ => ExecuteAsync("<statement>"),
        };
    }

    private Task EndTransactionAsync(bool commits) => commits
        ? CallAsync("commit", side => side.Transaction?.Commit())
        : CallAsync("roll back", side => side.Transaction?.Rollback());

    private async Task ExecuteAsync(string start)
    {
        DrawnSql sql = new(_random, start);
        int calls = _random.Next();

        // For these, Microsoft.Data.Sqlite repeats the count of an earlier statement.
        bool countsRows = !HasAny(sql, "CREATE", "DROP", "ALTER", "REINDEX", "ANALYZE", "PRAGMA", "SAVEPOINT", "RELEASE", "ROLLBACK");

        // It also swallows the errors that come after the first row, unless all is read.
        bool readsAll = sql.IsScript || HasAny(sql, "RETURNING");
        _history.Add($"{sql}");
        string ours = await AnswerAsync(_ours, ExecuteOnAsync);
        if (Array.Exists(ListedRefusal.All, refusal => refusal.Explains(ours)))
        {
            // The plain side leaves it out, so the contents show whether it has left a trace. A script may have run in part.
            _history.Add($"  {ours}");
            await (sql.IsScript && IsInTransaction ? EndTransactionAsync(commits: false) : Task.CompletedTask);
            await AlignCountersAsync();
            return;
        }

        // The manual says that a text outside of a transaction is atomic.
        await using (DbTransaction? whole = sql.IsScript && !IsInTransaction ? await _plain.Connection.BeginTransactionAsync() : null)
        {
            // It also says that a value which cannot be stored fails first, so that error comes before one in the SQL.
            string plain = await AnswerAsync(_plain, ExecuteOnAsync);
            if (whole is not null && !IsError(plain))
            {
                // A deferred key fails only now.
                plain = await AnswerAsync(_plain, async _ =>
                {
                    await whole.CommitAsync();
                    return plain;
                });
            }

            bool hasNaN = Array.Exists(sql.Parameters, parameter => parameter.Value is double.NaN);
            Check(hasNaN && IsError(plain) ? $"error {nameof(InvalidOperationException)}" : plain, ours);
        }

        Successes += IsError(ours) ? 0 : 1;
        if (IsInTransaction && _plain.HasRolledBack)
        {
            await CallAsync("go on after the rollback", side => side.Connection.Execute("DELETE FROM log"));
            await EndTransactionAsync(commits: true);
            await EndTransactionAsync(commits: false);
        }

        if (HasAny(sql, "words", "boxes", "DROP TABLE") || (sql.IsScript && IsError(ours)))
        {
            await AlignCountersAsync();
        }

        async Task<string> ExecuteOnAsync(Side side)
        {
            await using DbCommand command = side.Connection.CreateCommand();
            command.CommandText = sql.Text;
            command.Parameters.AddRange(sql.Parameters);
            return await Answers.ExecuteAsync(command, calls, readsAll, countsRows);
        }
    }

    // SQLite's own statements for virtual and dropped tables leak into changes(), some only at the next savepoint.
    private async Task AlignCountersAsync()
    {
        await _plain.Connection.ExecuteAsync("SAVEPOINT flush; RELEASE flush");
        await CallAsync("align the counters", side => side.Connection.Execute("REPLACE INTO mark VALUES (1)"));
    }

    private async Task CompareContentsAsync()
    {
        await CompareRowsAsync($"SELECT type, name, sql {Objects} ORDER BY name");

        // The segments of a full-text index depend on when it was flushed.
        string tables = $"SELECT name {Objects} AND type = 'table' AND name NOT GLOB 'words_*'";
        foreach (string table in await _plain.Connection.QueryAsync<string>(tables))
        {
            await CompareRowsAsync($"SELECT * FROM {table}");
        }

        await CompareRowsAsync("SELECT * FROM sqlite_sequence ORDER BY name");
    }

    private Task CompareRowsAsync(string query) => CompareAsync(query, async side =>
    {
        await using DbCommand command = side.Connection.CreateCommand();
        command.CommandText = query;
        return await Answers.ExecuteAsync(command, seed, readsAll: true, countsRows: true);
    });

    private Task CallAsync(string name, Action<Side> call) => CompareAsync(name, side =>
    {
        call(side);
        return Task.FromResult("done");
    });

    private async Task CompareAsync(string name, Func<Side, Task<string>> call)
    {
        _history.Add(name);
        Check(await AnswerAsync(_plain, call), await AnswerAsync(_ours, call));
    }

    private void Check(string plain, string ours)
    {
        if (plain != ours)
        {
            (string expected, string actual) = $"{plain}\n".Split('\n').Zip($"{ours}\n".Split('\n')).First(p => p.Item1 != p.Item2);
            Assert.Fail($"Seed {seed}: {_history[^1]}\nplain: {expected}\nours:  {actual}\nAll calls:\n{string.Join('\n', _history)}");
        }

        _history[^1] += IsError(ours) ? $" => {ours}" : "";
    }

    private sealed class Side(DbConnection connection)
    {
        public DbConnection Connection => connection;

        /// <summary>The latest one, which may have ended.</summary>
        public DbTransaction? Transaction { get; set; }

        /// <summary>Only for the plain side: SQLite itself is in no transaction.</summary>
        public bool HasRolledBack => SQLitePCL.raw.sqlite3_get_autocommit(((SqliteConnection)connection).Handle) != 0;
    }
}
