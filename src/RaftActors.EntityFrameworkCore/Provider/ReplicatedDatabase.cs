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
/// EF Core's service for <c>SaveChanges</c>. It sends a save as one command, which needs no lock. Where the result would differ from EF
/// Core's own row-by-row save, it uses that instead, in a transaction.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class ReplicatedDatabase(
    DatabaseDependencies dependencies,
    RelationalDatabaseDependencies relational,
    ICurrentDbContext current,
    IDbContextOptions options,
    IEnumerable<IInterceptor> injected) : RelationalDatabase(dependencies, relational)
{
    /// <summary>
    /// The entries of this context's last save whose outcome is unknown, and its exception; null if there was none. EF Core still counts
    /// them as unsaved, so a retry is refused: it could save them twice.
    /// </summary>
    private (HashSet<IUpdateEntry> Entries, Exception Cause)? _unknownSave;

    /// <summary>EF Core's wrapper of the context's connection.</summary>
    private IRelationalConnection Connection => RelationalDependencies.Connection;

    /// <summary>The context's ADO.NET connection; null if the application has replaced it with one that is not replicated.</summary>
    private ReplicatedConnection? AdoConnection => Connection.DbConnection as ReplicatedConnection;

    /// <summary>
    /// The context's setting for when a save gets a transaction. Only with the default may a save be sent as one command.
    /// </summary>
    private AutoTransactionBehavior Behavior => current.Context.Database.AutoTransactionBehavior;

    /// <summary>EF Core's view of the context's tracked entities, which orders the rows of a save and finds their principals.</summary>
    private IUpdateAdapter Tracker => field ??= Dependencies.UpdateAdapterFactory.Create();

    public override int SaveChanges(IList<IUpdateEntry> entries) => CallContext.ResultOf(SaveAsync(entries, isAsync: false, default));

    public override Task<int> SaveChangesAsync(IList<IUpdateEntry> entries, CancellationToken cancellationToken = default) =>
        SaveAsync(entries, isAsync: true, cancellationToken).AsTask();

    /// <summary>
    /// Saves the entries, for both the blocking and the asynchronous method: as one command if possible, and otherwise in EF Core's own
    /// way. Returns the number of affected rows. It refuses entries of an earlier save whose outcome is unknown.
    /// </summary>
    private async ValueTask<int> SaveAsync(IList<IUpdateEntry> entries, bool isAsync, CancellationToken token)
    {
        if (_unknownSave is var (undecided, cause) && entries.Any(undecided.Contains))
        {
            throw new DbOutcomeUnknownException(new InvalidOperationException(
                "This context has sent these changes before. Find out with a new context whether they were saved.", cause));
        }

        long? written = AdoConnection?.AppliedWrites;
        try
        {
            int? timeout = Connection.CommandTimeout;
            CallContext call = AdoConnection?.BeginCall(isAsync, timeout, token) ?? CallContext.Begin(isAsync, timeout, token);
            if (await TrySendAsync(entries, call).ConfigureAwait(false) is { } savedRows)
            {
                return savedRows;
            }

            return isAsync ? await base.SaveChangesAsync(entries, token).ConfigureAwait(false) : base.SaveChanges(entries);
        }
        catch (Exception e) when (UnknownOutcomeOf(e, hasWritten: AdoConnection?.AppliedWrites != written) is { } unknown)
        {
            _unknownSave = ([.. entries], unknown);
            throw unknown;
        }
        catch (DbUpdateException e) when (e.InnerException is RaftActorsException reason)
        {
            throw new DbUpdateException(reason.Message, reason, e.Entries);
        }
    }

    /// <summary>
    /// Returns the exception to throw if a failed save may have saved rows, so that the application does not take them for unsaved; null
    /// for an ordinary failure. Either its outcome is unknown, or it was applied and EF Core has then failed to read the generated values.
    /// </summary>
    private DbOutcomeUnknownException? UnknownOutcomeOf(Exception failure, bool hasWritten)
    {
        if (failure is DbOutcomeUnknownException unknown)
        {
            return unknown;
        }

        if (failure is DbUpdateException { InnerException: DbOutcomeUnknownException wrapped })
        {
            return wrapped;
        }

        // A statement fails after an earlier write only if the application has turned the save's transaction off.
        bool isFailedStatement = failure is DbUpdateConcurrencyException or { InnerException: DbException or RaftActorsException };
        return hasWritten && !isFailedStatement
            ? new(new InvalidOperationException("The rows were saved, but their results could not be read.", failure))
            : null;
    }

    /// <summary>
    /// True if the save may be sent as one command. It may not within a transaction, if the application has chosen how saves use
    /// transactions, or if an interceptor could change or prevent its commands.
    /// </summary>
    private bool MaySendAsOneCommand()
    {
        if (AdoConnection is not { IsInTransaction: false } || Connection.CurrentTransaction is not null)
        {
            return false;
        }

        return Behavior == AutoTransactionBehavior.WhenNeeded
            && !EarlyInterceptors.Contain(injected)
            && !EarlyInterceptors.Contain(options.FindExtension<CoreOptionsExtension>()?.Interceptors);
    }

    /// <summary>
    /// Sends the save as one command, and returns the number of its rows. Returns null, with nothing sent, if the save has to take EF
    /// Core's own way.
    /// </summary>
    private async ValueTask<int?> TrySendAsync(IList<IUpdateEntry> entries, CallContext call)
    {
        if (!MaySendAsOneCommand())
        {
            return null;
        }

        List<ModificationCommandBatch> batches = [.. RelationalDependencies.BatchPreparer.BatchCommands(entries, Tracker)];
        RelationalDependencies.BatchPreparer.ResetState();
        if (batches.Count <= 1)
        {
            // Each command text is atomic by itself.
            if (batches is [var only])
            {
                await ExecuteAsync(only, call).ConfigureAwait(false);
            }

            return batches.Count;
        }

        if (TryPlan(batches) is not { } steps)
        {
            return null;
        }

        // The connection is opened first and stays open, so that an interceptor of the connection runs its own commands before the save.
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

    /// <summary>
    /// Turns the batches into the steps of one command. Returns null if they cannot be planned, or planning throws; the save then takes EF
    /// Core's own way.
    /// </summary>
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

    /// <summary>Lets EF Core execute one batch, by awaiting or by blocking, as the call requires.</summary>
    private ValueTask ExecuteAsync(ModificationCommandBatch batch, CallContext call)
    {
        if (call.IsAsync)
        {
            return new(batch.ExecuteAsync(Connection, call.Token));
        }

        batch.Execute(Connection);
        return default;
    }
}
