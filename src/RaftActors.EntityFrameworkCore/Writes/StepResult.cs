using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Operators;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>All that a command text has returned.</summary>
/// <param name="Changes">The number of changed rows; -1 if it has no statement that changes rows.</param>
/// <param name="Sets">One for each statement that has columns.</param>
internal sealed record StepResult(int Changes, StepResult.Set[] Sets)
{
    public static StepResult None { get; } = new(-1, []);

    /// <summary>The result of a statement that is no query and changes no rows.</summary>
    public static StepResult Unchanged { get; } = new(0, []);

    /// <summary>SQLite's extended result code, or 0 for a parameter without a value.</summary>
    public (int Code, string Message)? Error { get; init; }

    /// <summary>The result of a query with one row.</summary>
    public static StepResult OfRow(string[] columns, object[] values) =>
        new(-1, [new(columns, [values]) { DeclaredTypes = new string?[columns.Length] }]);

    /// <summary>The result of a text whose parts have had these.</summary>
    public static StepResult Concat(List<StepResult> parts) => new(
        parts.Exists(static part => part.Changes >= 0) ? parts.Sum(static part => Math.Max(part.Changes, 0)) : -1,
        [.. parts.SelectMany(static part => part.Sets)]);

    /// <summary>Runs the reader's statements to their end.</summary>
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

                // Members compare their results, and those of release 0.6.0 have no types.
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

    public static StepResult Read(BinaryReader from) => new(from.Read7BitEncodedInt() - 1, from.ReadMany(ReadSet))
    {
        Error = from.ReadBoolean() ? (from.Read7BitEncodedInt(), from.ReadString()) : null,
    };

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

    /// <summary>Throws its error, as a connection to a plain file would have.</summary>
    public StepResult Checked() => Error is not var (code, message) ? this
        : throw (code == ResultCodes.Ok ? new InvalidOperationException(message) : new SqliteException(message, code & 0xFF, code));

    private static Set ReadSet(BinaryReader from)
    {
        string[][] columns = from.ReadMany(static from => from.ReadString().Split('\0'));
        return new(Array.ConvertAll(columns, static parts => parts[0]), from.ReadMany(_ => Array.ConvertAll(columns, _ => ReadValue())))
        {
            DeclaredTypes = Array.ConvertAll(columns, static parts => parts.ElementAtOrDefault(1)),
        };

        object ReadValue() => SqlAnswer.ReadValue(from, from.ReadByte()) ?? DBNull.Value;
    }

    /// <summary>The result of one statement.</summary>
    public sealed record Set(string[] Columns, object[][] Rows)
    {
        /// <inheritdoc cref="RowReader.DeclaredTypes"/>
        public string?[]? DeclaredTypes { get; init; }
    }
}
