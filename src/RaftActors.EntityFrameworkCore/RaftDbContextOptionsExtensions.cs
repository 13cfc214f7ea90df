using System.Data.Common;
using Akka.Actor;
using Microsoft.EntityFrameworkCore.Diagnostics;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Provider;

namespace RaftActors.EntityFrameworkCore;

/// <summary>Connects an ordinary <see cref="DbContext"/> to a <see cref="RaftDatabase"/>, in place of <c>UseSqlite</c>.</summary>
public static class RaftDbContextOptionsExtensions
{
    /// <summary>
    /// The context reads this node's replica of the database, and its writes are replicated. If it is used before the host has started,
    /// it starts the stream and waits for a majority of the nodes. It replaces the file of an earlier <c>UseSqlite</c>, and keeps that
    /// call's keywords <c>Foreign Keys</c>, <c>Recursive Triggers</c>, <c>Default Timeout</c> and <c>Mode=ReadOnly</c>.
    /// </summary>
    /// <param name="options">
    /// The context's options. Without the application's services, as in <c>OnConfiguring</c> of a context that is created with
    /// <c>new</c>, the database is that of the one host in this process which has it.
    /// </param>
    /// <param name="name">The name given to <c>AddRaftDatabase</c> or <c>WithRaftStream&lt;RaftDatabase&gt;</c>.</param>
    /// <param name="sqlite">Sets further options, as for <c>UseSqlite</c>; null for none.</param>
    public static DbContextOptionsBuilder UseRaft(
        this DbContextOptionsBuilder options, string name, Action<SqliteDbContextOptionsBuilder>? sqlite = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return Use(options, new ReplicatedExtension(name, services => DatabaseSource.Find(services, name)), sqlite);
    }

    /// <inheritdoc cref="UseRaft(DbContextOptionsBuilder, string, Action{SqliteDbContextOptionsBuilder}?)"/>
    /// <typeparam name="TContext">The context.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseRaft<TContext>(
        this DbContextOptionsBuilder<TContext> options, string name, Action<SqliteDbContextOptionsBuilder>? sqlite = null)
        where TContext : DbContext => (DbContextOptionsBuilder<TContext>)UseRaft((DbContextOptionsBuilder)options, name, sqlite);

    /// <summary>The same for a stream that runs on this node already, such as one from HOCON or a catalog's local tenant.</summary>
    /// <param name="options">The context's options.</param>
    /// <param name="stream">A stream of a <see cref="RaftDatabase"/>.</param>
    /// <param name="system">The actor system that it runs in.</param>
    /// <param name="sqlite">Sets further options, as for <c>UseSqlite</c>; null for none.</param>
    public static DbContextOptionsBuilder UseRaft(
        this DbContextOptionsBuilder options, RaftStream stream, ActorSystem system, Action<SqliteDbContextOptionsBuilder>? sqlite = null)
    {
        ArgumentNullException.ThrowIfNull(stream);
        ArgumentNullException.ThrowIfNull(system);
        DatabaseSource source = DatabaseSource.Of(stream, system);
        return Use(options, new ReplicatedExtension(DatabaseClient.NameOf(stream), _ => source), sqlite);
    }

    /// <summary>The same on a given connection, whose transaction the context can then share with other code.</summary>
    /// <param name="options">The context's options.</param>
    /// <param name="connection">
    /// A connection from <see cref="RaftDataSource"/>, <see cref="RaftProviderFactory"/> or another context. It is not disposed.
    /// </param>
    /// <param name="sqlite">Sets further options, as for <c>UseSqlite</c>; null for none.</param>
    /// <exception cref="ArgumentException">The connection names no replicated database.</exception>
    public static DbContextOptionsBuilder UseRaft(
        this DbContextOptionsBuilder options, DbConnection connection, Action<SqliteDbContextOptionsBuilder>? sqlite = null)
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection is not ReplicatedConnection { Name.Length: > 0 } shared)
        {
            throw new ArgumentException(
                "The connection names no replicated database. Get it from RaftDataSource or from a context with UseRaft.",
                nameof(connection));
        }

        return Use(options.UseSqlite(shared), new ReplicatedExtension(shared.Name, _ => shared.Source), sqlite);
    }

    /// <inheritdoc cref="UseRaft(DbContextOptionsBuilder, DbConnection, Action{SqliteDbContextOptionsBuilder}?)"/>
    /// <typeparam name="TContext">The context.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseRaft<TContext>(
        this DbContextOptionsBuilder<TContext> options, DbConnection connection, Action<SqliteDbContextOptionsBuilder>? sqlite = null)
        where TContext : DbContext => (DbContextOptionsBuilder<TContext>)UseRaft((DbContextOptionsBuilder)options, connection, sqlite);

    private static DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, ReplicatedExtension extension, Action<SqliteDbContextOptionsBuilder>? sqlite)
    {
        ArgumentNullException.ThrowIfNull(options);
        CoreOptionsExtension core = options.UseSqlite(sqlite).Options.GetExtension<CoreOptionsExtension>();
        IDbContextOptionsBuilderInfrastructure builder = options;

        // Like a second UseSqlite, this call replaces the database of an earlier one. A shared connection to the same database stays.
        RelationalOptionsExtension earlier = RelationalOptionsExtension.Extract(options.Options);
        if (earlier.Connection is not ReplicatedConnection shared || shared.Name != extension.Name)
        {
            extension.Keywords = ConnectionKeywords.Parse(earlier.Connection?.ConnectionString ?? earlier.ConnectionString) is { } ofFile
                ? ConnectionKeywords.Of(ofFile)
                : options.Options.FindExtension<ReplicatedExtension>()?.Keywords ?? default;
            options.UseSqlite(ConnectionStrings.Of(extension.Name));
        }

        // Here a migration is atomic even if it rebuilds a table.
        builder.AddOrUpdateExtension(core.WithWarningsConfiguration(core.WarningsConfiguration
            .TryWithExplicit(RelationalEventId.NonTransactionalMigrationOperationWarning, WarningBehavior.Ignore)));
        builder.AddOrUpdateExtension(extension);
        return options;
    }
}
