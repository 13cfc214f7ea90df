namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>
/// A setting of how SQLite uses its file or its memory. Each member tunes its own, so setting one does nothing. The connection only
/// remembers the value, for applications that read it back.
/// </summary>
/// <param name="Default">Its value until the application sets one.</param>
internal sealed record TuningPragma(object Default)
{
    private static readonly TuningPragma Off = new(0L) { Parse = static value => value.IsOn ? 1L : 0L };
    private static readonly TuningPragma On = Off with { Default = 1L };
    private static readonly TuningPragma Zero = new(0L) { IsConfirmed = true };

    public static IReadOnlyDictionary<string, TuningPragma> All { get; } = new Dictionary<string, TuningPragma>(StringComparer.Ordinal)
    {
        ["analysis_limit"] = Zero,
        ["automatic_index"] = On,
        ["busy_timeout"] = Zero with { Column = "timeout" },
        ["cache_size"] = new(-2000L),
        ["cache_spill"] = new(483L),
        ["cell_size_check"] = Off,
        ["checkpoint_fullfsync"] = Off,
        ["default_cache_size"] = new(-2000L) { Column = "cache_size" },
        ["empty_result_callbacks"] = Off,
        ["fullfsync"] = Off,
        ["hard_heap_limit"] = Zero,
        ["journal_size_limit"] = Zero with { Default = -1L },
        ["locking_mode"] = new("normal") { IsConfirmed = true, Parse = static value => value.Text == "EXCLUSIVE" ? "exclusive" : "normal" },
        ["mmap_size"] = Zero,
        ["read_uncommitted"] = Off,
        ["reverse_unordered_selects"] = Off,
        ["soft_heap_limit"] = Zero,
        ["synchronous"] = new(2L) { Parse = static value => LevelOf(value, "OFF", "NORMAL", "FULL", "EXTRA") },
        ["temp_store"] = new(0L) { Parse = static value => LevelOf(value, "DEFAULT", "FILE", "MEMORY") },
        ["threads"] = Zero,
        ["trusted_schema"] = On,
        ["wal_autocheckpoint"] = Zero with { Default = 1000L },

        // An application may rely on these, so they keep their true values, as they do when SQLite cannot change them.
        ["journal_mode"] = Fixed("wal"),
        ["max_page_count"] = Fixed(4294967294L),
        ["secure_delete"] = Fixed(0L),
    };

    /// <summary>The name of its column, if that is not its own.</summary>
    public string? Column { get; private init; }

    /// <summary>Setting it returns a row too.</summary>
    public bool IsConfirmed { get; private init; }

    public Func<PragmaValue, object> Parse { get; private init; } = static value => value.Number;

    private static TuningPragma Fixed(object value) => new(value) { IsConfirmed = true, Parse = _ => value };

    private static long LevelOf(PragmaValue value, params string[] names) =>
        Array.IndexOf(names, value.Text) is >= 0 and var level ? level : Math.Max(value.Number, value.IsOn ? 1 : 0);
}
