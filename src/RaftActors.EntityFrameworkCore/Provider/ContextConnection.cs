using System.Data.Common;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Ado;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>Creates the <see cref="ReplicatedConnection"/> of a context, and refuses options that name another database.</summary>
internal sealed class ContextConnection : RelationalConnection
{
    /// <summary>The context's options from <c>UseRaft</c>, which name the database and create connections to it.</summary>
    private readonly ReplicatedExtension _extension;

    /// <summary>The connection that this object has created; null until then, and if the application has supplied one.</summary>
    private ReplicatedConnection? _own;

    /// <summary>
    /// Refuses options whose connection or connection string names another database than <c>UseRaft</c> does. The check is not in the
    /// extension's <c>Validate</c>, which EF Core calls only for the first context that uses a set of services.
    /// </summary>
    public ContextConnection(RelationalConnectionDependencies dependencies)
        : base(dependencies)
    {
        _extension = dependencies.ContextOptions.FindExtension<ReplicatedExtension>()!;
        RelationalOptionsExtension options = RelationalOptionsExtension.Extract(dependencies.ContextOptions);
        if (options.Connection is null)
        {
            // UseRaft has set a string. So null, as from a missing setting, is an attempt to choose another database too.
            ConnectionStrings.Check(options.ConnectionString, _extension.Name);
        }
        else if (options.Connection is not ReplicatedConnection)
        {
            throw ConnectionStrings.Refusal(_extension.Name);
        }
    }

    /// <summary>
    /// The connection string. A new one is passed to the connection at once, which refuses another database. The base class would keep a
    /// string that is set before the connection exists, and never show it to that.
    /// </summary>
    public override string? ConnectionString
    {
        get => base.ConnectionString;
        set
        {
            DbConnection.ConnectionString = value;
            base.ConnectionString = value;
        }
    }

    /// <summary>Creates the context's <see cref="ReplicatedConnection"/>, and remembers it for <see cref="ResetState"/>.</summary>
    protected override DbConnection CreateDbConnection()
    {
        _own = _extension.Connect(this, Dependencies.ContextOptions);
        return _own;
    }

    /// <summary>
    /// Also resets what SQL scripts have left in the connection. A pooled context serves another request next, which must not find its
    /// foreign keys turned off, or temporary tables.
    /// </summary>
    protected override void ResetState(bool disposeDbConnection)
    {
        base.ResetState(disposeDbConnection);
        _own?.EndScript();
    }

    /// <summary>
    /// The asynchronous form of <see cref="ResetState"/>: also resets what SQL scripts have left in the connection of a pooled context.
    /// </summary>
    protected override async ValueTask ResetStateAsync(bool disposeDbConnection)
    {
        await base.ResetStateAsync(disposeDbConnection).ConfigureAwait(false);
        _own?.EndScript();
    }
}
