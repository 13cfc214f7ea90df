using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Plain;

/// <summary>Collects what is in the way of an import, so that it is reported at once.</summary>
internal sealed class ImportProblems(string file)
{
    private const int MaxListed = 200;
    private const int MaxLength = 400;

    private readonly List<string> _found = [];

    /// <summary>For a dump: the lines that have created its objects.</summary>
    public Dictionary<string, long> Lines { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Objects that could not be created. That is reported, so errors that follow from their absence are not.</summary>
    public HashSet<string> Uncreated { get; } = new(StringComparer.OrdinalIgnoreCase);

    public bool IsEmpty => _found.Count == 0;

    /// <summary>True if the content of the file has caused it, and not a disk or a cancellation.</summary>
    public static bool IsOfContent(SqliteException e) =>
        ResultCodes.IsOfStatement(e) || e.SqliteErrorCode is ResultCodes.Corrupt or ResultCodes.NotADatabase;

    /// <summary>The error concerns something that only the program which wrote the file has added to SQLite.</summary>
    public static bool IsOfExtension(SqliteException e) => Array.Exists(
        ["no such collation", "no such function", "unknown function", "no such module", "no such tokenizer", "unknown tokenizer"],
        start => TextOf(e).Contains(start, StringComparison.Ordinal));

    /// <summary>The message without its number and quotes.</summary>
    public static string TextOf(SqliteException e) =>
        e.Message.Split(": '", 2) is [_, [.. string text, '\'', '.']] ? text.TrimEnd('.') : e.Message;

    public static string Damage(string what) => $"{what}. The file is damaged: use an intact copy, or the output of sqlite3's .recover";

    /// <summary>The error with its remedy.</summary>
    public static string Explain(SqliteException e) =>
        IsOfExtension(e) ? $"{TextOf(e)}. Members have only what is built into SQLite: define it without that, or drop it"
        : e.SqliteErrorCode is ResultCodes.Corrupt or ResultCodes.NotADatabase ? Damage(TextOf(e))
        : e.SqliteErrorCode == ResultCodes.Constraint ? $"{TextOf(e)}. Correct or delete the rows that violate it"
        : e.SqliteErrorCode == ResultCodes.Refused ? TextOf(e)
        : $"{TextOf(e)}. Correct its definition, or drop it";

    public bool IsConsequence(SqliteException e) =>
        TextOf(e).Split(["no such table: main.", "no such table: "], StringSplitOptions.None) is ["", string name]
        && Uncreated.Contains(name);

    public void Add(string problem)
    {
        // Names and SQLite's messages quote the file, and must not control a terminal or forge a line.
        string line = string.Concat(problem.Take(MaxLength).Select(static c => char.IsControl(c) ? ' ' : c));
        _found.Add($"{line.TrimEnd('.')}.");
    }

    public void Add(long line, string problem) => Add($"line {line}: {problem}");

    public void Add(SchemaObject item, string problem)
    {
        string place = Lines.TryGetValue(item.Name, out long line) ? $"line {line}: " : "";
        Add($"{place}{(item.Type is "virtual" or "shadow" ? "table" : item.Type)} {item.Name}: {problem}");
    }

    /// <summary>For a problem after which nothing more can be checked.</summary>
    public RaftActorsException Last(string problem)
    {
        Add(problem);
        return Refusal();
    }

    public RaftActorsException Refusal()
    {
        string[] all = [.. _found.Distinct(StringComparer.Ordinal)];
        string more = all.Length > MaxListed ? $"\n- and {all.Length - MaxListed} more." : "";
        return new($"{file} cannot be imported, and nothing was written:\n- {string.Join("\n- ", all.Take(MaxListed))}{more}");
    }
}
