using System.Collections.Immutable;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The user-defined functions and collations that the application has added to a connection. Other nodes do not have them, so only queries
/// may use them. Immutable.
/// </summary>
internal sealed class OwnFunctions
{
    /// <summary>
    /// Creates a set of user-defined functions and collations, and computes the key by which native connections are pooled for it. That
    /// <see cref="Signature"/> does not depend on the order of the functions.
    /// </summary>
    private OwnFunctions(ImmutableArray<OwnFunction> all, bool isLikeCaseSensitive)
    {
        All = all;
        IsLikeCaseSensitive = isLikeCaseSensitive;
        Signature = string.Join('\0', all.Select(static own => own.Signature).Order(StringComparer.Ordinal))
            + (isLikeCaseSensitive ? "\0LIKE" : "");
    }

    /// <summary>The empty set: that of a connection to which the application has added nothing.</summary>
    public static OwnFunctions None { get; } = new([], isLikeCaseSensitive: false);

    /// <summary>The functions and collations, in the order in which they were added.</summary>
    public ImmutableArray<OwnFunction> All { get; }

    /// <summary>
    /// True if <c>PRAGMA case_sensitive_like</c> is on. SQLite replaces its function <c>like</c> for that, so it counts as a user-defined
    /// function.
    /// </summary>
    public bool IsLikeCaseSensitive { get; }

    /// <summary>
    /// A key that is equal for sets whose functions have the same names and kinds; empty for the empty set. Native connections are pooled
    /// by it, because SQLite cannot restore a built-in function that was replaced.
    /// </summary>
    public string Signature { get; }

    /// <summary>True if the connection has no user-defined function or collation, and the usual LIKE.</summary>
    public bool IsEmpty => Signature.Length == 0;

    /// <summary>
    /// Returns a copy of the set with this user-defined function or collation added. It replaces a collation of the same name, or a
    /// function with the same name and number of arguments.
    /// </summary>
    public OwnFunctions With(OwnFunction added) => new(All.RemoveAll(added.Replaces).Add(added), IsLikeCaseSensitive);

    /// <summary>Returns the set with <c>PRAGMA case_sensitive_like</c> turned on or off.</summary>
    public OwnFunctions WithCaseSensitiveLike(bool isOn) => new(All, isOn);

    /// <summary>
    /// Finds the first of these functions or collations that the SQL uses. Returns its kind and name for an error message; null if the SQL
    /// uses none.
    /// </summary>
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

    /// <summary>
    /// Refuses a writing statement that uses one of these functions or collations, because the other nodes could not repeat it.
    /// </summary>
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

    /// <summary>
    /// Refuses these functions and collations if the database's schema uses one of their names. An index that was built with SQLite's
    /// function of that name would give wrong results with the application's.
    /// </summary>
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

    /// <summary>
    /// True if the token at this index calls a function: it is a name before a parenthesis and no table, or one of the four operators that
    /// call the function of their name.
    /// </summary>
    private static bool IsCall(List<string> tokens, int i) =>
        tokens[i] is "LIKE" or "GLOB" or "REGEXP" or "MATCH" || (tokens.ElementAtOrDefault(i + 1) == "(" && !IsTable(tokens, i));

    /// <summary>
    /// True if the name at this index, which is before a parenthesis, is that of a table with its columns, and not of a function. The token
    /// before it tells.
    /// </summary>
    private static bool IsTable(List<string> tokens, int i) => tokens[i - 1] is "INTO" or "TABLE" or "REFERENCES" or "EXISTS" or "."
        || (tokens is ["CREATE", "INDEX" or "UNIQUE", ..] && tokens[i - 1] == "ON");

    /// <summary>True if a call of this name reaches a user-defined function, or the case-sensitive LIKE.</summary>
    private bool HasFunction(string name) =>
        (IsLikeCaseSensitive && name == "LIKE") || All.Any(own => own is OwnFunction.Callable && own.HasName(name));
}
