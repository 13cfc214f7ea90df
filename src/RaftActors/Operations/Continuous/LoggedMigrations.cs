using System.Text;
using System.Text.RegularExpressions;
using RaftActors.Features.Versions;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Finds the entries that migrate a state, so that a restore knows which migrations it undoes without reading the log.</summary>
internal static partial class LoggedMigrations
{
    private const int Before = 64;
    private const int After = 256;

    // The statements of SaveChanges have parameters in place of literals.
    private static ReadOnlySpan<byte> Literal => "VALUES ('"u8;

    /// <param name="batch">The entries.</param>
    /// <param name="hasSql">Their commands hold SQL in UTF-8.</param>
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

    private static List<string> NamesIn(ReadOnlySpan<byte> command)
    {
        List<string> names = [];
        for (int at; (at = command.IndexOf(Literal)) >= 0; command = command[(at + Literal.Length)..])
        {
            ReadOnlySpan<byte> around = command[Math.Max(0, at - Before)..Math.Min(command.Length, at + After)];
            names.AddRange(HistoryRow().Match(Encoding.UTF8.GetString(around)) is { Success: true } row ? [row.Groups[1].Value] : []);
        }

        return [.. names.Distinct(StringComparer.Ordinal)];
    }

    // What EF Core inserts into its history of migrations, under any name of that table and any naming convention.
    [GeneratedRegex("""\("migration_?id", "product_?version"\)\s+VALUES \('([^']+)'""", RegexOptions.IgnoreCase, Timeout.Infinite)]
    private static partial Regex HistoryRow();
}
