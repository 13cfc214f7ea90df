using System.Data.Common;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Ado;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>Creates the <see cref="ReplicatedConnection"/> of a context, and refuses options that name another database.</summary>
internal sealed class ContextConnection : RelationalConnection
{
    private readonly ReplicatedExtension _extension;
    private ReplicatedConnection? _own;

    // The check is not in the extension's Validate, which EF Core calls only for the first context that uses a set of services.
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

    // The base class would keep a string that is set before the connection exists, and never show it to that.
    public override string? ConnectionString
    {
        get => base.ConnectionString;
        set
        {
            DbConnection.ConnectionString = value;
            base.ConnectionString = value;
        }
    }

    protected override DbConnection CreateDbConnection() => _own = _extension.Connect(this, Dependencies.ContextOptions);

    // A pooled context serves another request next, which must not find its foreign keys turned off.
    protected override void ResetState(bool disposeDbConnection)
    {
        base.ResetState(disposeDbConnection);
        _own?.Client.EndScript();
    }

    protected override async ValueTask ResetStateAsync(bool disposeDbConnection)
    {
        await base.ResetStateAsync(disposeDbConnection).ConfigureAwait(false);
        _own?.Client.EndScript();
    }
}
