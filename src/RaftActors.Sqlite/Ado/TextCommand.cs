using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Ado;

/// <summary>A text and its parameters. The prepared statements belong to a session, so creating a command is cheap.</summary>
internal abstract class TextCommand : DbCommand
{
    [SuppressMessage("Usage", "CA1816", Justification = "The base class has a finalizer, and this one holds nothing to release.")]
    protected TextCommand() => GC.SuppressFinalize(this);

    [AllowNull]
    public override string CommandText { get; set => field = value ?? ""; } = "";

    /// <summary>Ignored. Dapper takes a text of one word, such as COMMIT, for a stored procedure.</summary>
    public override CommandType CommandType { get; set; } = CommandType.Text;

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    protected StateParameters Arguments { get; } = new();

    protected override DbConnection? DbConnection { get; set; }

    protected override DbParameterCollection DbParameterCollection => Arguments;

    protected override DbTransaction? DbTransaction { get; set; }

    public override void Cancel()
    {
    }

    public override void Prepare()
    {
    }

    protected static int ChangesOf(DbDataReader reader)
    {
        reader.Close();
        return reader.RecordsAffected;
    }

    protected static object? ScalarOf(DbDataReader reader)
    {
        using (reader)
        {
            return reader.Read() ? reader.GetValue(0) : null;
        }
    }

    protected override DbParameter CreateDbParameter() => new SqliteParameter();
}
