using System.Data.Common;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// The ADO.NET provider of a <see cref="RaftDatabase"/>, for a library that takes a factory and a connection string. The string
/// <c>Raft Stream=name</c> opens the database of that name in this process.
/// </summary>
public sealed class RaftProviderFactory : DbProviderFactory
{
    /// <summary>The only instance. <see cref="DbProviderFactories"/> finds it when this type is registered.</summary>
    public static readonly RaftProviderFactory Instance = new();

    private RaftProviderFactory()
    {
    }

    /// <inheritdoc/>
    public override DbConnection CreateConnection() =>
        new ReplicatedConnection("", nameof(RaftProviderFactory), static name => DatabaseSource.Find(null, name), static () => null)
        {
            CanChangeDatabase = true,
        };

    /// <inheritdoc/>
    public override DbCommand CreateCommand() => new ReplicatedCommand();

    /// <inheritdoc/>
    public override DbParameter CreateParameter() => new SqliteParameter();

    /// <inheritdoc/>
    public override DbConnectionStringBuilder CreateConnectionStringBuilder() => new ReplicatedStringBuilder();

    /// <summary>Creates a <see cref="RaftDataSource"/>.</summary>
    /// <param name="connectionString"><c>Raft Stream=name</c>.</param>
    /// <exception cref="ArgumentException">The string has no name, or another keyword.</exception>
    public override DbDataSource CreateDataSource(string connectionString)
    {
        string name = ConnectionStrings.DatabaseIn(connectionString);
        return name.Length > 0
            ? new RaftDataSource(name)
            : throw new ArgumentException(ConnectionStrings.Missing, nameof(connectionString));
    }
}
