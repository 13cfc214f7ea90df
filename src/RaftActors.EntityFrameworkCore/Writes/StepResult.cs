using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Operators;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The complete result of one command text: its count of changed rows, its rows, or its error.</summary>
/// <param name="Changes">The number of changed rows; -1 if the text has no statement that changes rows.</param>
/// <param name="Sets">One result set for each statement that has columns.</param>
internal sealed record StepResult(int Changes, StepResult.Set[] Sets)
{
    /// <summary>The result of a statement that is no query and changes no rows.</summary>
    public static StepResult Unchanged { get; } = new(0, []);

    /// <summary>
    /// The error that has ended the text; null if it has succeeded. The code is SQLite's extended result code, or 0 for a parameter without
    /// a value.
    /// </summary>
    public (int Code, string Message)? Error { get; init; }

    /// <summary>Creates the result of a query that returns one row with these columns and values.</summary>
    public static StepResult OfRow(string[] columns, object[] values) =>
        new(-1, [new(columns, [values]) { DeclaredTypes = new string?[columns.Length] }]);

    /// <summary>
    /// Combines the results of a text's parts: the sum of their changed rows (-1 if none changes rows), and all their result sets in order.
    /// </summary>
    public static StepResult Concat(List<StepResult> parts) => new(
        parts.Exists(static part => part.Changes >= 0) ? parts.Sum(static part => Math.Max(part.Changes, 0)) : -1,
        [.. parts.SelectMany(static part => part.Sets)]);

    /// <summary>Runs the reader's statements to their end, collects all their rows in memory, and closes the reader.</summary>
    public static StepResult Of(RowReader reader)
    {
        try
        {
            List<Set> sets = [];
            for (bool hasSet = reader.FieldCount > 0; hasSet; hasSet = reader.NextResult())
            {
                List<object[]> rows = [];
                while (reader.Read())
                {
                    rows.Add(reader.Row!);
                }

                // Members compare their results, and those under version 1 of the commands have no types.
                string?[]? types = reader is StateReader { FollowsSqlite: false } ? null : reader.DeclaredTypes;
                sets.Add(new(reader.Columns!, [.. rows]) { DeclaredTypes = types });
            }

            return new(reader.RecordsAffected, [.. sets]);
        }
        finally
        {
            reader.Discard();
        }
    }

    /// <summary>Reads a result that <see cref="Write"/> has written.</summary>
    public static StepResult Read(BinaryReader from) => new(from.Read7BitEncodedInt() - 1, from.ReadMany(ReadSet))
    {
        Error = from.ReadBoolean() ? (from.Read7BitEncodedInt(), from.ReadString()) : null,
    };

    /// <summary>
    /// Writes the result for the answer to the client: the count of changes, each result set with its columns and rows, and the error if
    /// there is one.
    /// </summary>
    public void Write(BinaryWriter to)
    {
        to.Write7BitEncodedInt(Changes + 1);
        to.Write7BitEncodedInt(Sets.Length);
        foreach (Set set in Sets)
        {
            to.Write7BitEncodedInt(set.Columns.Length);
            foreach ((int i, string column) in set.Columns.Index())
            {
                // No name has a zero byte, so that separates it from its type.
                to.Write(set.DeclaredTypes?[i] is { } type ? $"{column}\0{type}" : column);
            }

            to.Write7BitEncodedInt(set.Rows.Length);
            foreach (object value in set.Rows.SelectMany(static row => row))
            {
                SqlAnswer.WriteValue(to, value);
            }
        }

        to.Write(Error.HasValue);
        if (Error is var (code, message))
        {
            to.Write7BitEncodedInt(code);
            to.Write(message);
        }
    }

    /// <summary>
    /// Throws the result's <see cref="Error"/> as the exception that a connection to a plain file would have thrown. Returns the result
    /// itself if it has none.
    /// </summary>
    public StepResult ThrowIfFailed()
    {
        if (Error is not var (code, message))
        {
            return this;
        }

        throw code == ResultCodes.Ok ? new InvalidOperationException(message) : new SqliteException(message, code & 0xFF, code);
    }

    /// <summary>
    /// Reads one result set: its columns, each a name with an optional declared type after a zero character, and then its rows.
    /// </summary>
    private static Set ReadSet(BinaryReader from)
    {
        string[][] columns = from.ReadMany(static from => from.ReadString().Split('\0'));
        return new(Array.ConvertAll(columns, static parts => parts[0]), from.ReadMany(_ => Array.ConvertAll(columns, _ => ReadValue())))
        {
            DeclaredTypes = Array.ConvertAll(columns, static parts => parts.ElementAtOrDefault(1)),
        };

        object ReadValue() => SqlAnswer.ReadValue(from, from.ReadByte()) ?? DBNull.Value;
    }

    /// <summary>The result set of one statement: the names of its columns, and its rows.</summary>
    public sealed record Set(string[] Columns, object[][] Rows)
    {
        /// <inheritdoc cref="RowReader.DeclaredTypes"/>
        public string?[]? DeclaredTypes { get; init; }
    }
}
