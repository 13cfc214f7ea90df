using System.Text;
using System.Text.RegularExpressions;
using RaftActors.Features.Versions;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Finds the entries that migrate a state, so that a restore knows which migrations it undoes without reading the log.</summary>
internal static partial class LoggedMigrations
{
    /// <summary>
    /// How many bytes of SQL before the text <c>VALUES ('</c> are examined to recognize an insert into EF Core's migration history. They
    /// have to include the names of its columns.
    /// </summary>
    private const int BytesBefore = 64;

    /// <summary>
    /// How many bytes of SQL from the text <c>VALUES ('</c> on are examined to recognize an insert into EF Core's migration history. They
    /// have to include the migration's ID.
    /// </summary>
    private const int BytesAfter = 256;

    /// <summary>
    /// The text by which an insert into EF Core's migration history is found quickly. It is rare, because the statements of SaveChanges
    /// have parameters instead of literals.
    /// </summary>
    private static ReadOnlySpan<byte> LiteralValues => "VALUES ('"u8;

    /// <summary>
    /// Finds the entries of a batch that migrate the state: in a stream of SQL, those that apply a migration of EF Core, and in any other
    /// stream, one that raises the state machine version.
    /// </summary>
    /// <param name="batch">The entries.</param>
    /// <param name="hasSql">True if the stream's commands hold SQL in UTF-8.</param>
    public static IEnumerable<StreamRow.Migration> In(EntryBatch batch, bool hasSql)
    {
        if (!hasSql)
        {
            return LogRules.Of(batch) is { Version: > 0 } rules ? [new(batch.LastIndex.Value, null, rules.Version)] : [];
        }

        List<StreamRow.Migration> found = [];
        foreach (LogEntry entry in batch)
        {
            found.AddRange(NamesIn(entry.Data.Span).Select(name => new StreamRow.Migration(entry.Id.Index.Value, name, 0)));
        }

        return found;
    }

    /// <summary>The IDs of the migrations that a command's SQL inserts into EF Core's migration history, each once.</summary>
    private static List<string> NamesIn(ReadOnlySpan<byte> command)
    {
        List<string> names = [];
        for (int at = command.IndexOf(LiteralValues); at >= 0; at = command.IndexOf(LiteralValues))
        {
            ReadOnlySpan<byte> around = command[Math.Max(0, at - BytesBefore)..Math.Min(command.Length, at + BytesAfter)];
            if (HistoryRow().Match(Encoding.UTF8.GetString(around)) is { Success: true } row)
            {
                names.Add(row.Groups[1].Value);
            }

            command = command[(at + LiteralValues.Length)..];
        }

        return [.. names.Distinct(StringComparer.Ordinal)];
    }

    /// <summary>
    /// Matches an insert into EF Core's migration history, under any table name and naming convention, and captures the ID.
    /// </summary>
    [GeneratedRegex("""\("migration_?id", "product_?version"\)\s+VALUES \('([^']+)'""", RegexOptions.IgnoreCase, Timeout.Infinite)]
    private static partial Regex HistoryRow();
}
