using System.Collections.Immutable;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The functions and collations that the application has added to a connection. Other nodes do not have them, so only queries may use
/// them. Immutable.
/// </summary>
internal sealed class OwnFunctions
{
    private OwnFunctions(ImmutableArray<OwnFunction> all, bool isLikeCaseSensitive)
    {
        All = all;
        IsLikeCaseSensitive = isLikeCaseSensitive;
        Signature = string.Join('\0', all.Select(static own => own.Signature).Order(StringComparer.Ordinal))
            + (isLikeCaseSensitive ? "\0LIKE" : "");
    }

    public static OwnFunctions None { get; } = new([], isLikeCaseSensitive: false);

    public ImmutableArray<OwnFunction> All { get; }

    /// <summary>What <c>PRAGMA case_sensitive_like</c> has set. SQLite replaces its function <c>like</c> for that.</summary>
    public bool IsLikeCaseSensitive { get; }

    /// <summary>SQLite cannot restore a built-in function that was replaced. So a native connection serves only one signature.</summary>
    public string Signature { get; }

    public bool IsEmpty => Signature.Length == 0;

    public OwnFunctions With(OwnFunction added) => new(All.RemoveAll(added.Replaces).Add(added), IsLikeCaseSensitive);

    public OwnFunctions WithCaseSensitiveLike(bool isOn) => new(All, isOn);

    /// <summary>Describes the first one that the text names; null if it names none.</summary>
    public string? FindIn(string sql)
    {
        List<string> tokens = IsEmpty ? [] : SqlTokens.Of(Sqlite3.Utf8(sql));
        for (int i = 1; i < tokens.Count; i++)
        {
            string name = SqlTokens.NameOf(tokens[i]);
            if (tokens[i - 1] == "COLLATE" && All.Any(own => own is OwnFunction.Collation && own.HasName(name)))
            {
                return $"collation {name}";
            }

            if (IsCall(tokens, i) && HasFunction(name))
            {
                return $"function {name}";
            }
        }

        return null;
    }

    /// <exception cref="SqliteException">The statement names one of them.</exception>
    public void RefuseInWrite(string sql)
    {
        if (FindIn(sql) is { } own)
        {
            throw Rejections.Refusal(
                $"This connection has its own {own}, which the other nodes lack. So a write or a definition cannot use it. Compute the "
                + "value in the application or in a query, and write it as a parameter.");
        }
    }

    /// <summary>An index that was built with SQLite's function of that name would give wrong results with the application's.</summary>
    /// <exception cref="SqliteException">The schema names one of them.</exception>
    public void RefuseInSchemaOf(Database db)
    {
        const string Definitions =
            "SELECT type, name, sql FROM (SELECT * FROM sqlite_schema UNION ALL SELECT * FROM sqlite_temp_schema) WHERE sql NOT NULL";
        foreach (object[] row in IsEmpty ? [] : db.Query(Definitions))
        {
            if (FindIn((string)row[2]) is { } own)
            {
                throw Rejections.Refusal(
                    $"This connection has its own {own}, but the {row[0]} {row[1]} uses that name too, and the other nodes lack it. Give "
                    + "yours another name, and use it only in queries.");
            }
        }
    }

    // These four operators call the function of their name.
    private static bool IsCall(List<string> tokens, int i) =>
        tokens[i] is "LIKE" or "GLOB" or "REGEXP" or "MATCH" || (tokens.ElementAtOrDefault(i + 1) == "(" && !IsTable(tokens, i));

    // A name before a parenthesis may also be that of a table with its columns.
    private static bool IsTable(List<string> tokens, int i) => tokens[i - 1] is "INTO" or "TABLE" or "REFERENCES" or "EXISTS" or "."
        || (tokens is ["CREATE", "INDEX" or "UNIQUE", ..] && tokens[i - 1] == "ON");

    private bool HasFunction(string name) =>
        (IsLikeCaseSensitive && name == "LIKE") || All.Any(own => own is OwnFunction.Callable && own.HasName(name));
}
