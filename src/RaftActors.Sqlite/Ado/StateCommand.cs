using System.Data;
using System.Data.Common;

namespace RaftActors.Sqlite.Ado;

/// <summary>A command of a state machine.</summary>
internal sealed class StateCommand : TextCommand
{
    private readonly StateConnection _connection;

    public StateCommand(StateConnection connection) => DbConnection = _connection = connection;

    /// <summary>Ignored: a time limit would end a command on some members only.</summary>
    public override int CommandTimeout { get; set; }

    public override int ExecuteNonQuery() => ChangesOf(Execute());

    public override object? ExecuteScalar() => ScalarOf(Execute());

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => Execute();

    private StateReader Execute() =>
        new(_connection.Session ?? throw new InvalidOperationException("The database is not open yet."), CommandText, Arguments);
}
