using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Sends a save as one command, which needs no lock. Where that would differ from EF Core's own way, the save takes that way, in a
/// transaction.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class ReplicatedDatabase(
    DatabaseDependencies dependencies,
    RelationalDatabaseDependencies relational,
    ICurrentDbContext current,
    IDbContextOptions options,
    IEnumerable<IInterceptor> injected) : RelationalDatabase(dependencies, relational)
{
    // The entries of the last save whose outcome is unknown. They still count as unsaved, and a retry would save them twice.
    private (HashSet<IUpdateEntry> Entries, Exception Cause)? _undecided;

    private IRelationalConnection Connection => RelationalDependencies.Connection;

    private ReplicatedConnection? Link => Connection.DbConnection as ReplicatedConnection;

    private AutoTransactionBehavior Behavior => current.Context.Database.AutoTransactionBehavior;

    private IUpdateAdapter Tracker => field ??= Dependencies.UpdateAdapterFactory.Create();

    public override int SaveChanges(IList<IUpdateEntry> entries) => Call.ResultOf(SaveAsync(entries, isAsync: false, default));

    public override Task<int> SaveChangesAsync(IList<IUpdateEntry> entries, CancellationToken cancellationToken = default) =>
        SaveAsync(entries, isAsync: true, cancellationToken).AsTask();

    private async ValueTask<int> SaveAsync(IList<IUpdateEntry> entries, bool isAsync, CancellationToken token)
    {
        if (_undecided is var (undecided, cause) && entries.Any(undecided.Contains))
        {
            throw new DbOutcomeUnknownException(new InvalidOperationException(
                "This context has sent these changes before. Find out with a new context whether they were saved.", cause));
        }

        long? written = Link?.AppliedWrites;
        try
        {
            return await TrySendAsync(entries, Call.Begin(isAsync, Connection.CommandTimeout, token)).ConfigureAwait(false)
                ?? (isAsync ? await base.SaveChangesAsync(entries, token).ConfigureAwait(false) : base.SaveChanges(entries));
        }
        catch (Exception e) when (UnknownOutcomeOf(e, hasWritten: Link?.AppliedWrites != written) is { } unknown)
        {
            _undecided = ([.. entries], unknown);
            throw unknown;
        }
        catch (DbUpdateException e) when (e.InnerException is RaftActorsException reason)
        {
            throw new DbUpdateException(reason.Message, reason, e.Entries);
        }
    }

    // EF Core reads the generated values after the write. If that fails, the application must not take the rows for unsaved.
    // A statement fails after an earlier write only if the application has turned the save's transaction off.
    private DbOutcomeUnknownException? UnknownOutcomeOf(Exception failure, bool hasWritten) =>
        failure as DbOutcomeUnknownException ?? (failure as DbUpdateException)?.InnerException as DbOutcomeUnknownException
        ?? (hasWritten && failure is not (DbUpdateConcurrencyException or { InnerException: DbException or RaftActorsException })
            ? new(new InvalidOperationException("The rows were saved, but their results could not be read.", failure))
            : null);

    /// <summary>Null if nothing was sent, and the save has to take EF Core's own way.</summary>
    private async ValueTask<int?> TrySendAsync(IList<IUpdateEntry> entries, Call call)
    {
        if (Link is not { IsInTransaction: false } || Connection.CurrentTransaction is not null
            || Behavior != AutoTransactionBehavior.WhenNeeded || EarlyInterceptors.Contain(injected)
            || EarlyInterceptors.Contain(options.FindExtension<CoreOptionsExtension>()?.Interceptors))
        {
            return null;
        }

        List<ModificationCommandBatch> batches = [.. RelationalDependencies.BatchPreparer.BatchCommands(entries, Tracker)];
        RelationalDependencies.BatchPreparer.ResetState();
        if (batches.Count <= 1)
        {
            // Each command text is atomic by itself.
            await (batches is [var only] ? ExecuteAsync(only, call) : default).ConfigureAwait(false);
            return batches.Count;
        }

        if (TryPlan(batches) is not { } steps)
        {
            return null;
        }

        // Open throughout, so that an interceptor of the connection runs its own commands first.
        _ = call.IsAsync ? await Connection.OpenAsync(call.Token).ConfigureAwait(false) : Connection.Open();
        try
        {
            await new OneCommandSave(Connection, batches, steps, call).RunAsync().ConfigureAwait(false);
            return batches.Count;
        }
        catch (Exception e) when (e is RaftActorsException or DbException)
        {
            throw new DbUpdateException(e.Message, e, [.. entries]);
        }
        finally
        {
            _ = call.IsAsync ? await Connection.CloseAsync().ConfigureAwait(false) : Connection.Close();
        }
    }

    private Step[]? TryPlan(List<ModificationCommandBatch> batches)
    {
        try
        {
            return SavePlan.TryCreate(batches, Tracker);
        }
        catch (Exception)
        {
            // A value converter has thrown. It does so again on EF Core's own way, and is reported as usual.
            return null;
        }
    }

    private ValueTask ExecuteAsync(ModificationCommandBatch batch, Call call)
    {
        if (call.IsAsync)
        {
            return new(batch.ExecuteAsync(Connection, call.Token));
        }

        batch.Execute(Connection);
        return default;
    }
}
