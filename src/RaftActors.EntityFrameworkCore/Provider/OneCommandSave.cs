using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Runs a save of several rows as one command, while EF Core executes its batches in the usual order. The first batch sends the steps of
/// all, so EF Core's log and events count the wait as its duration. The other batches only get their results.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class OneCommandSave(
    IRelationalConnection connection, List<ModificationCommandBatch> batches, Step[] steps, CallContext call)
{
    /// <summary>The context's ADO.NET connection, which sends the command and hands each batch its result.</summary>
    private readonly ReplicatedConnection _adoConnection = (ReplicatedConnection)connection.DbConnection;

    /// <summary>The index of the batch that EF Core is executing, which is also the index of its step and its result.</summary>
    private int _current;

    /// <summary>The outcome of the command, with the results of its steps. It is set when the first batch has sent it.</summary>
    private Outcome? _outcome;

    /// <summary>
    /// The exception with which sending the command has failed; null if it has not. It is rethrown without the wrapper in which EF Core
    /// blames the first row.
    /// </summary>
    private ExceptionDispatchInfo? _sendFailure;

    /// <summary>
    /// Runs the save until it is applied or throws. If a step fails, nothing is applied, and EF Core throws for that step. If an
    /// interceptor suppresses that exception, the save is sent again without that step's check.
    /// </summary>
    public async ValueTask RunAsync()
    {
        try
        {
            do
            {
                await ExecuteBatchesAsync().ConfigureAwait(false);
            }
            while (_outcome!.Verdict == Verdict.Failed);
        }
        catch (DbUpdateException) when (_sendFailure is not null)
        {
            // EF Core has attributed it to the first row, but it concerns the whole save.
            _sendFailure.Throw();
        }
        finally
        {
            _adoConnection.NextResult = null;
        }
    }

    /// <summary>
    /// Makes one attempt: lets EF Core execute each batch that has a result, of which the first sends the command. A step whose conflict an
    /// interceptor tolerates loses its check of the row count, for the next attempt.
    /// </summary>
    private async ValueTask ExecuteBatchesAsync()
    {
        Func<ValueTask<StepResult>> nextResult = NextResultAsync;
        _current = 0;
        do
        {
            _adoConnection.NextResult = nextResult;
            if (call.IsAsync)
            {
                // The token ends only the wait. Once the rows are saved, their generated values must be read.
                await batches[_current].ExecuteAsync(connection, CancellationToken.None).ConfigureAwait(false);
            }
            else
            {
                batches[_current].Execute(connection);
            }

            if (steps[_current].HasFailed(_outcome!.Results[_current]))
            {
                // EF Core has not thrown, so an interceptor tolerates this conflict.
                steps[_current] = steps[_current] with { ExpectsOneRow = false };
            }

            _current++;
        }
        while (_current < _outcome.Results.Length);
    }

    /// <summary>
    /// Supplies the result of the batch that EF Core is executing, in place of running its SQL. For the first batch it sends the whole
    /// command.
    /// </summary>
    private async ValueTask<StepResult> NextResultAsync()
    {
        if (_current == 0)
        {
            await SendAsync().ConfigureAwait(false);
        }

        StepResult result = _outcome!.Results[_current];
        ((RowBatch)batches[_current]).IgnoresResult = !MustConsume(result);
        return result;
    }

    /// <summary>Sends all steps as one write, and stores its outcome. A failure is remembered before EF Core wraps it.</summary>
    private async ValueTask SendAsync()
    {
        try
        {
            _outcome = await _adoConnection.WriteAsync(steps, call).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _sendFailure = ExceptionDispatchInfo.Capture(e);
            throw;
        }
    }

    /// <summary>
    /// True if EF Core has to check the current step's result and read its generated values. If the command has failed, only the failed
    /// steps count. Otherwise all do, except for rows whose concurrency conflict an interceptor has suppressed, and that have no values to
    /// read.
    /// </summary>
    private bool MustConsume(StepResult result)
    {
        Step step = steps[_current];
        if (_outcome!.Verdict == Verdict.Failed)
        {
            // Nothing is applied, so the values that the other steps have generated do not exist.
            return step.HasFailed(result);
        }

        // An interceptor is not asked again about a conflict that it has tolerated, unless the row has values to read.
        return step.ExpectsOneRow || batches[_current].ModificationCommands[0].ColumnModifications.Any(static column => column.IsRead);
    }
}
