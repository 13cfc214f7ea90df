using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// What the connection string of an application's former SQLite file asks of each connection. <c>Cache</c> and <c>Pooling</c> only tune
/// how a file is shared, and so have no counterpart.
/// </summary>
/// <param name="ForeignKeys">The keyword <c>Foreign Keys</c>; null if it is not set.</param>
/// <param name="HasRecursiveTriggers">The keyword <c>Recursive Triggers</c>.</param>
/// <param name="Timeout">The keyword <c>Default Timeout</c>, in seconds; null if it is not set.</param>
/// <param name="IsReadOnly">True for <c>Mode=ReadOnly</c>.</param>
internal readonly record struct ConnectionKeywords(bool? ForeignKeys, bool HasRecursiveTriggers, int? Timeout, bool IsReadOnly)
{
    /// <summary>Parses a connection string that names a SQLite file. Returns null for any other text, such as a path.</summary>
    /// <exception cref="ArgumentException">It names a file, and has a keyword or a value that Microsoft.Data.Sqlite refuses.</exception>
    public static SqliteConnectionStringBuilder? Parse(string? text)
    {
        DbConnectionStringBuilder any = [];
        try
        {
            any.ConnectionString = text;
        }
        catch (ArgumentException)
        {
            return null;
        }

        return any.ContainsKey("Data Source") || any.ContainsKey("DataSource") || any.ContainsKey("Filename") ? new(text) : null;
    }

    /// <summary>Takes over the keywords of a connection string.</summary>
    /// <exception cref="ArgumentException">A replicated database cannot honor one of them.</exception>
    public static ConnectionKeywords Of(SqliteConnectionStringBuilder given)
    {
        if (given.Password is { Length: > 0 })
        {
            throw Refusal("Password", "A replicated database is not encrypted, and imports no encrypted file. Encrypt its disks instead");
        }

        // Microsoft.Data.Sqlite lists every keyword that it knows, and a later version may know more than these.
        foreach (string keyword in given.Keys)
        {
            bool isKnown = keyword is "Data Source" or "Mode" or "Cache" or "Password" or "Pooling"
                or "Foreign Keys" or "Recursive Triggers" or "Default Timeout";
            if (!isKnown && given.ShouldSerialize(keyword))
            {
                throw Refusal(keyword, "A replicated database has no such setting");
            }
        }

        int? timeout = given.ShouldSerialize("Default Timeout") ? given.DefaultTimeout : null;
        return new(given.ForeignKeys, given.RecursiveTriggers, timeout, given.Mode == SqliteOpenMode.ReadOnly);
    }

    /// <summary>Creates the error for a keyword. It does not repeat the string, which may have a password.</summary>
    [SuppressMessage("Usage", "MA0015", Justification = "The string may come from an earlier call, such as UseSqlite.")]
    public static ArgumentException Refusal(string keyword, string why) =>
        new($"Remove '{keyword}' from the SQLite connection string. {why}.");

    /// <summary>These keywords, and those of <paramref name="fallback"/> that are not set here.</summary>
    public ConnectionKeywords Or(ConnectionKeywords fallback) => new(
        ForeignKeys ?? fallback.ForeignKeys,
        HasRecursiveTriggers || fallback.HasRecursiveTriggers,
        Timeout ?? fallback.Timeout,
        IsReadOnly || fallback.IsReadOnly);

    /// <summary>Sets the options of a connection that has just been opened, as Microsoft.Data.Sqlite does with pragmas.</summary>
    public void ApplyTo(ClientState state)
    {
        if (ForeignKeys is { } isOn)
        {
            state.SetOption(SqlOptions.IgnoresForeignKeys, !isOn);
        }

        if (HasRecursiveTriggers)
        {
            state.SetOption(SqlOptions.RecursiveTriggers, isOn: true);
        }

        state.IsQueryOnly |= IsReadOnly;
    }
}
