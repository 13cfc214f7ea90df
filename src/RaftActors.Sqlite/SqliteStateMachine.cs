using System.Data.Common;

namespace RaftActors.Sqlite;

/// <summary>
/// The base class of a typed state machine whose state is a SQLite database. Implement <see cref="IStateMachine{TCommand}"/> and its
/// handlers as for a state in memory, and run SQL on <see cref="Connection"/>.
/// </summary>
public abstract class SqliteStateMachine : IStateOnDisk
{
    private SqliteStore? _store;

    /// <summary>The version of the schema and the logic. Raise it for each change, and make that in <see cref="OnVersionRaised"/>.</summary>
    public virtual int StateMachineVersion => 1;

    /// <summary>In a command, the connection with the open <see cref="Transaction"/>. In a query, one that can only read.</summary>
    protected DbConnection Connection => (_store ?? throw new InvalidOperationException("The database is not open.")).Connection;

    /// <summary>The transaction of the current command. Commands of the connection use it even if they are not given it.</summary>
    protected DbTransaction Transaction => _store?.Transaction ?? throw new InvalidOperationException("No command is being applied.");

    /// <summary>Creates or changes the schema. It runs once on every member, at the same point of the log.</summary>
    /// <param name="previous">The version of the schema so far; 0 for an empty database.</param>
    /// <param name="current">The version that it must have afterwards.</param>
    public abstract void OnVersionRaised(int previous, int current);

    /// <inheritdoc/>
    IStateStore IStateOnDisk.OpenStore(string directory) => _store = new SqliteStore(directory);
}
