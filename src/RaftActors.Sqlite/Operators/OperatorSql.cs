using System.Data.Common;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Operators;

/// <summary>Runs an operator's statements as those of the application, except that a mistake in them is only a rejection.</summary>
internal static class OperatorSql
{
    private const int LengthLimit = 0;

    /// <summary>Returns a <see cref="SqlAnswer"/>.</summary>
    public static byte[] Query(DbConnection connection, SqlRequest request)
    {
        // A value that cannot be returned is not even built. The connection of the commands keeps its limit, on which members agree.
        Session? view = QueryView.SessionOf(connection);
        int usual = LimitValues(view, SqlAnswer.MaxBytes);
        try
        {
            using MemoryStream results = new();
            Run(connection, request, results);
            return SqlAnswer.Complete("", results);
        }
        catch (CommandRejectedException e) when (e.Message == StatementRules.OnlyInCommand)
        {
            return [];
        }
        finally
        {
            LimitValues(view, usual);
        }
    }

    /// <summary>Within a command. Returns the summary, which counts the rows of triggers and cascades too.</summary>
    public static string Change(DbConnection connection, ContentDigest digest, SqlRequest request, MemoryStream? results = null)
    {
        SortedDictionary<string, long[]> tables = digest.Tally = new(StringComparer.Ordinal);
        long rows;
        try
        {
            // The rows of some virtual tables are in no table that the digest covers.
            rows = Math.Max(Run(connection, request, results), tables.Values.Sum(counts => counts.Sum()));
        }
        finally
        {
            digest.Tally = null;
        }

        string[] verbs = ["inserted", "updated", "deleted"];
        IEnumerable<string> details = tables.Select(table =>
            $"{table.Key}: {string.Join(", ", table.Value.Zip(verbs).Where(n => n.First > 0).Select(n => $"{n.First} {n.Second}"))}");
        string summary = $"{rows} {(rows == 1 ? "row" : "rows")}{(tables.Count > 0 ? $" ({string.Join("; ", details)})" : "")}";
        return rows >= request.MinRows && rows <= request.MaxRows
            ? summary
            : throw new CommandRejectedException($"The data has changed since the preview, and the change would now affect {summary}.");
    }

    /// <summary>Returns the previous limit.</summary>
    private static int LimitValues(Session? view, int bytes)
    {
        if (view is null)
        {
            return 0;
        }

        lock (view.Gate)
        {
            return view.Database.Handle == 0 ? 0 : Sqlite3.sqlite3_limit(view.Database.Handle, LengthLimit, bytes);
        }
    }

    private static int Run(DbConnection connection, SqlRequest request, MemoryStream? results)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = request.Text;
        command.Parameters.AddRange(Array.ConvertAll(request.Parameters, static p => new SqliteParameter(p.Name, p.Value)));
        using BinaryWriter to = new(results ?? Stream.Null, System.Text.Encoding.UTF8, leaveOpen: true);
        try
        {
            // Not disposed, because that would run the remaining statements after an error. The end of the command or query closes it.
            DbDataReader reader = command.ExecuteReader();
            for (bool hasResult = reader.FieldCount > 0; hasResult; hasResult = reader.NextResult())
            {
                SqlAnswer.Write(to, reader);
            }

            reader.Close();
            if (connection is StateConnection { Session: { Phase: Phase.Command, Database.HasDeferredViolations: true } })
            {
                throw ResultCodes.ForeignKeyViolation();
            }

            return Math.Max(reader.RecordsAffected, 0);
        }
        catch (SqliteException e) when (ResultCodes.IsOfStatement(e))
        {
            throw new CommandRejectedException(e.Message == StatementRules.OwnTransaction
                ? "All statements together are one transaction. Leave out BEGIN, COMMIT and savepoints."
                : e.SqliteErrorCode == ResultCodes.TooBig && QueryView.SessionOf(connection) is not null
                    ? $"{e.Message} A query's values may have up to {SqlAnswer.MaxBytes >> 20} MiB."
                : e.Message);
        }
        catch (InvalidOperationException e) when (StateParameters.IsMissingValue(e))
        {
            throw new CommandRejectedException(e.Message);
        }
    }
}
