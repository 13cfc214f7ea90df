using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Ado;

/// <summary>The connection that a state machine sees. It is always open, and stays the same when the member replaces its store.</summary>
/// <remarks>
/// The connection of Microsoft.Data.Sqlite would not do: it runs several statements in one call, so none could be undone alone; its
/// readers swallow errors when they are disposed; and it prepares every new command again.
/// </remarks>
internal sealed class StateConnection : DbConnection
{
    public StateConnection() => Transaction = new StateTransaction(this);

    /// <summary>Null until a store is opened.</summary>
    public Session? Session { get => QueryView.SessionOf(this) ?? field; set; }

    public DbTransaction Transaction { get; }

    [AllowNull]
    public override string ConnectionString
    {
        get => "";
        set => throw Rejections.Refusal("The connection belongs to the member's database.");
    }

    public override string Database => "main";

    public override string DataSource => "";

    public override string ServerVersion => "3";

    public override ConnectionState State => ConnectionState.Open;

    public override void ChangeDatabase(string databaseName) => ConnectionString = databaseName;

    public override void Open()
    {
    }

    public override void Close()
    {
    }

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        throw Rejections.Refusal(StatementRules.OwnTransaction);

    protected override DbCommand CreateDbCommand() => new StateCommand(this);

    private sealed class StateTransaction(StateConnection connection) : DbTransaction
    {
        public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

        protected override DbConnection DbConnection => connection;

        public override void Commit() => throw Rejections.Refusal(StatementRules.OwnTransaction);

        public override void Rollback() => Commit();

        public override void Save(string savepointName) => Commit();

        public override void Rollback(string savepointName) => Commit();
    }
}
