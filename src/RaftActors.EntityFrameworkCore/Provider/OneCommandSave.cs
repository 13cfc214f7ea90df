using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Lets EF Core execute the batches of a save in its usual order. The first sends the steps of all as one command, so EF Core's log and
/// events count the wait as its duration. The others only get their results.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class OneCommandSave(IRelationalConnection connection, List<ModificationCommandBatch> batches, Step[] steps, Call call)
{
    private readonly ReplicatedConnection _link = (ReplicatedConnection)connection.DbConnection;

    // The index of the batch that EF Core is executing.
    private int _current;

    // The first batch sets one of these.
    private Outcome? _outcome;
    private ExceptionDispatchInfo? _sendFailure;

    /// <summary>EF Core throws for the first step that has failed. If an interceptor suppresses that, the save is sent again.</summary>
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
            _link.NextResult = null;
        }
    }

    private async ValueTask ExecuteBatchesAsync()
    {
        Func<ValueTask<StepResult>> nextResult = NextResultAsync;
        _current = 0;
        do
        {
            _link.NextResult = nextResult;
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
        }
        while (++_current < _outcome.Results.Length);
    }

    private async ValueTask<StepResult> NextResultAsync()
    {
        if (_current == 0)
        {
            await SendAsync().ConfigureAwait(false);
        }

        StepResult result = _outcome!.Results[_current];
        ((RowBatch)batches[_current]).IgnoresResult = !IsNeeded(result);
        return result;
    }

    private async ValueTask SendAsync()
    {
        try
        {
            _outcome = await _link.WriteAsync(steps, call).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _sendFailure = ExceptionDispatchInfo.Capture(e);
            throw;
        }
    }

    private bool IsNeeded(StepResult result)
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
