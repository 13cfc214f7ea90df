using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>Carries out the pragmas that concern a connection. None of them needs the cluster, except for <c>data_version</c>.</summary>
internal sealed class ConnectionPragmas(ReplicatedConnection connection)
{
    private static readonly Dictionary<string, (bool IsOn, string Why)> Fixed = new(StringComparer.Ordinal)
    {
        ["writable_schema"] = (false, "a mistake would damage every replica. Rebuild the table instead"),
        ["ignore_check_constraints"] = (false, "members take a violated check for damage"),
        ["count_changes"] = (false, "SQLite has deprecated it"),
        ["full_column_names"] = (false, "SQLite has deprecated it"),
        ["short_column_names"] = (true, "SQLite has deprecated it"),
    };

    /// <summary>The pragmas that show or set the connection's own state.</summary>
    private static readonly Dictionary<string, Func<ConnectionPragmas, Pragma, StepResult>> OfState = new(StringComparer.Ordinal)
    {
        ["foreign_keys"] = static (own, pragma) => own.SwitchForeignKeys(pragma),
        ["defer_foreign_keys"] = static (own, pragma) => own.Switch(pragma, SqlOptions.DefersForeignKeys),
        ["legacy_alter_table"] = static (own, pragma) => own.Switch(pragma, SqlOptions.LegacyAlter),
        ["recursive_triggers"] = static (own, pragma) => own.Switch(pragma, SqlOptions.RecursiveTriggers),
        ["query_only"] = static (own, pragma) => Switch(pragma, own.State.IsQueryOnly, isOn => own.State.IsQueryOnly = isOn),
        ["database_list"] = static (own, _) => own.ListDatabases(),
    };

    private readonly Dictionary<string, object> _tuning = new(StringComparer.Ordinal);

    private ClientState State => connection.ClientState;

    /// <summary>It needs the cluster, or some of its values are refused.</summary>
    public static bool MayFail(Pragma pragma) => pragma.Name is "data_version" or "schema_version" || Fixed.ContainsKey(pragma.Name);

    /// <summary>Without a value, it returns one row.</summary>
    public static bool Answers(string name) =>
        OfState.ContainsKey(name) || Fixed.ContainsKey(name) || TuningPragma.All.ContainsKey(name) || name == "data_version";

    public async ValueTask<StepResult> RunAsync(Pragma pragma, CallContext call)
    {
        if (pragma.Name != "data_version")
        {
            return Run(pragma);
        }

        // It changes with each write that this member applies, which is at least as often as on a plain file.
        (DatabaseClient client, call) = await connection.ConnectAsync(call).ConfigureAwait(false);
        (await client.OpenViewAsync(call).ConfigureAwait(false)).Return();
        return Answer(pragma, client.Queue.Writes);
    }

    private static StepResult Answer(Pragma pragma, object value) => StepResult.OfRow([pragma.Name], [value]);

    private static StepResult Switch(Pragma pragma, bool isOn, Action<bool> set)
    {
        if (pragma.Value is not { } value)
        {
            return Answer(pragma, isOn ? 1L : 0L);
        }

        set(value.IsOn);
        return StepResult.Unchanged;
    }

    private static StepResult KeepDefault(Pragma pragma, bool isOn, string why) => Switch(pragma, isOn, wanted =>
    {
        if (wanted != isOn)
        {
            throw Refusal(pragma, why);
        }
    });

    private static SqliteException Refusal(Pragma pragma, string why) =>
        Rejections.Refusal($"PRAGMA {pragma.Name} cannot be changed on a replicated database: {why}.");

    private StepResult Run(Pragma pragma) => pragma.Name switch
    {
        var name when OfState.TryGetValue(name, out Func<ConnectionPragmas, Pragma, StepResult>? run) => run(this, pragma),
        "case_sensitive_like" => SetCaseSensitiveLike(pragma),

        var name when Fixed.TryGetValue(name, out (bool IsOn, string Why) rule) => KeepDefault(pragma, rule.IsOn, rule.Why),
        "schema_version" => throw Refusal(pragma, "each member counts for itself. Use user_version"),
        "wal_checkpoint" => StepResult.OfRow(["busy", "log", "checkpointed"], [0L, 0L, 0L]),
        var name when TuningPragma.All.TryGetValue(name, out TuningPragma? tuning) => Tune(pragma, tuning),

        // The others set the file's format or tidy it, which each member does by itself. And SQLite ignores a name that it does not know.
        _ => StepResult.Unchanged,
    };

    // The path of the replica is not shown, because what is written to it directly is not replicated.
    private StepResult ListDatabases() => StepResult.OfRow(["seq", "name", "file"], [0L, "main", connection.DataSource]);

    private StepResult SwitchForeignKeys(Pragma pragma) =>
        Switch(pragma, !State.Options.HasFlag(SqlOptions.IgnoresForeignKeys), connection.Transactions.EnforceForeignKeys);

    private StepResult Switch(Pragma pragma, SqlOptions option) =>
        Switch(pragma, State.Options.HasFlag(option), isOn => State.SetOption(option, isOn));

    // SQLite has no answer for it.
    private StepResult SetCaseSensitiveLike(Pragma pragma)
    {
        if (pragma.Value is { } value)
        {
            State.Functions = State.Functions.WithCaseSensitiveLike(value.IsOn);
        }

        return StepResult.Unchanged;
    }

    private StepResult Tune(Pragma pragma, TuningPragma tuning)
    {
        if (pragma.Value is { } value)
        {
            _tuning[pragma.Name] = tuning.Parse(value);
        }

        return pragma.Value is null || tuning.IsConfirmed
            ? StepResult.OfRow([tuning.Column ?? pragma.Name], [_tuning.GetValueOrDefault(pragma.Name, tuning.Default)])
            : StepResult.Unchanged;
    }
}
