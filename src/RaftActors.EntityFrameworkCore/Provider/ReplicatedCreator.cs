using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// <c>EnsureCreated</c>, <c>EnsureDeleted</c> and <c>CanConnect</c>. The stream always has a file, so a database without tables and views
/// stands for a file that does not exist. Deleting the database drops them, and resets <c>user_version</c> and
/// <c>application_id</c>.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class ReplicatedCreator(RelationalDatabaseCreatorDependencies dependencies) : RelationalDatabaseCreator(dependencies)
{
    // Returns a script. Virtual tables come first, because they drop the tables of their indexes.
    private const string Drops = $"""
        SELECT 'PRAGMA foreign_keys = OFF;' || coalesce(group_concat(statement, ''), '') || 'PRAGMA foreign_keys = ON' FROM (
            SELECT format('DROP %s IF EXISTS "%w";', type, name) AS statement {SchemaQueries.OwnObjects}
            AND type IN ('table', 'view') ORDER BY sql NOT LIKE 'CREATE VIRTUAL%')
        """;

    private ReplicatedConnection Link => ReplicatedExtension.ConnectionOf(Dependencies.Connection);

    public override bool Exists() => CallContext.ResultOf(ExistsAsync(isAsync: false, default));

    public override Task<bool> ExistsAsync(CancellationToken cancellationToken = default) =>
        ExistsAsync(isAsync: true, cancellationToken).AsTask();

    public override void Create()
    {
    }

    public override bool CanConnect() => CallContext.ResultOf(CanConnectAsync(isAsync: false, default));

    public override Task<bool> CanConnectAsync(CancellationToken cancellationToken = default) =>
        CanConnectAsync(isAsync: true, cancellationToken).AsTask();

    public override bool HasTables() => CallContext.ResultOf(HasTablesAsync(isAsync: false, default));

    public override Task<bool> HasTablesAsync(CancellationToken cancellationToken = default) =>
        HasTablesAsync(isAsync: true, cancellationToken).AsTask();

    public override bool EnsureCreated() => CallContext.ResultOf(CreateAsync(() => new(base.EnsureCreated()), isAsync: false, default));

    public override Task<bool> EnsureCreatedAsync(CancellationToken cancellationToken = default) =>
        CreateAsync(() => new(base.EnsureCreatedAsync(cancellationToken)), isAsync: true, cancellationToken).AsTask();

    public override void Delete() => EnsureDeleted();

    public override Task DeleteAsync(CancellationToken cancellationToken = default) => EnsureDeletedAsync(cancellationToken);

    public override bool EnsureDeleted() => CallContext.ResultOf(DeleteAsync(isAsync: false, default));

    public override Task<bool> EnsureDeletedAsync(CancellationToken cancellationToken = default) =>
        DeleteAsync(isAsync: true, cancellationToken).AsTask();

    private ValueTask<bool> CreateAsync(Func<ValueTask<bool>> create, bool isAsync, CancellationToken token)
    {
        return Link.PrepareAsync(Dependencies.CurrentContext.Context.GetType(), Link.BeginCall(isAsync, token), IsNeededAsync, create);

        async ValueTask<bool> IsNeededAsync() =>
            ReplicatedExtension.HasSeeding(Dependencies.ContextOptions) || !await HasTablesAsync(isAsync, token).ConfigureAwait(false);
    }

    private ValueTask<bool> DeleteAsync(bool isAsync, CancellationToken token) => Link.MigrateAsync(
        Link.BeginCall(isAsync, token),
        async () => await ExistsAsync(isAsync, token).ConfigureAwait(false)
            || await HeaderResetsAsync(isAsync, token).ConfigureAwait(false) != "",
        async () =>
        {
            string resets = await HeaderResetsAsync(isAsync, token).ConfigureAwait(false);
            string drops = (string)(await ScalarAsync(Drops, isAsync, token).ConfigureAwait(false))!;
            await ScalarAsync(resets + drops, isAsync, token).ConfigureAwait(false);
            return true;
        });

    // Returns a script. It leaves out fields that are 0, because none can be set under version 1 of the commands.
    private async ValueTask<string> HeaderResetsAsync(bool isAsync, CancellationToken token)
    {
        string script = "";
        foreach (HeaderField field in HeaderField.All)
        {
            if (await ScalarAsync($"PRAGMA {field.Name}", isAsync, token).ConfigureAwait(false) is not 0L)
            {
                script += $"PRAGMA {field.Name} = 0;";
            }
        }

        return script;
    }

    private async ValueTask<bool> CanConnectAsync(bool isAsync, CancellationToken token)
    {
        try
        {
            return await ExistsAsync(isAsync, token).ConfigureAwait(false);
        }
        catch (RaftActorsException)
        {
            return false;
        }
    }

    private async ValueTask<bool> ExistsAsync(bool isAsync, CancellationToken token) =>
        await ScalarAsync($"SELECT 1 {SchemaQueries.OwnObjects}", isAsync, token).ConfigureAwait(false) is not null;

    private async ValueTask<bool> HasTablesAsync(bool isAsync, CancellationToken token) =>
        await ScalarAsync(SchemaQueries.AnyTable, isAsync, token).ConfigureAwait(false) is not null;

    private async ValueTask<object?> ScalarAsync(string sql, bool isAsync, CancellationToken token)
    {
        IRelationalCommand command = Dependencies.CurrentContext.Context.GetService<IRawSqlCommandBuilder>().Build(sql);
        RelationalCommandParameterObject on =
            new(Dependencies.Connection, null, null, Dependencies.CurrentContext.Context, Dependencies.CommandLogger);
        return isAsync ? await command.ExecuteScalarAsync(on, token).ConfigureAwait(false) : command.ExecuteScalar(on);
    }
}
