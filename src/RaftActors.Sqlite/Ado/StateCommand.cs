using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Ado;

/// <summary>A text and its parameters. The prepared statements belong to the session, so creating a command is cheap.</summary>
internal sealed class StateCommand : DbCommand
{
    private readonly StateConnection _connection;
    private readonly StateParameters _parameters = new();

    [SuppressMessage("Usage", "CA1816", Justification = "The base class has a finalizer, and this one holds nothing to release.")]
    public StateCommand(StateConnection connection)
    {
        DbConnection = _connection = connection;
        GC.SuppressFinalize(this);
    }

    [AllowNull]
    public override string CommandText { get; set => field = value ?? ""; } = "";

    /// <summary>Ignored: a time limit would end a command on some members only.</summary>
    public override int CommandTimeout { get; set; }

    /// <summary>Ignored. Dapper takes a text of one word, such as COMMIT, for a stored procedure.</summary>
    public override CommandType CommandType { get; set; } = CommandType.Text;

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    protected override DbConnection? DbConnection { get; set; }

    protected override DbParameterCollection DbParameterCollection => _parameters;

    protected override DbTransaction? DbTransaction { get; set; }

    public override void Cancel()
    {
    }

    public override void Prepare()
    {
    }

    public override int ExecuteNonQuery()
    {
        StateReader reader = Execute();
        reader.Close();
        return reader.RecordsAffected;
    }

    public override object? ExecuteScalar()
    {
        using StateReader reader = Execute();
        return reader.Read() ? reader.GetValue(0) : null;
    }

    protected override DbParameter CreateDbParameter() => new SqliteParameter();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => Execute();

    private StateReader Execute() =>
        new(_connection.Session ?? throw new InvalidOperationException("The database is not open yet."), CommandText, _parameters);
}
