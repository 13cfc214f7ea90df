using System.Diagnostics.CodeAnalysis;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>Runs a connection's command texts. Most have one part, whose rows are streamed. Others run whole before they return.</summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class TextRunner(ReplicatedConnection connection)
{
    private ConnectionPragmas Pragmas => field ??= new(connection);

    private TransactionControl Transactions => connection.Transactions;

    public ValueTask<ReplicatedReader> RunAsync(string sql, StateParameters parameters, Call call)
    {
        List<TextPart> parts = TextParser.Parse(sql);
        return parts is [SqlText { PragmaTables: [] } only]
            ? connection.RunAsync(only, parameters, call)
            : RunWholeAsync(parts, parameters, call);
    }

    private async ValueTask<ReplicatedReader> RunWholeAsync(List<TextPart> parts, StateParameters parameters, Call call)
    {
        bool isAtomic = Transactions.Current is null
            && !parts.Exists(static part => part is TransactionStatement or Vacuum { Target: { } });
        StepResult result = isAtomic
            ? await RunAtomicallyAsync(parts, parameters, call).ConfigureAwait(false)
            : await RunEachAsync(parts, parameters, call).ConfigureAwait(false);
        return new(new ResultReader(result));
    }

    /// <summary>A text that fails leaves nothing, not even foreign keys that it has turned off and meant to turn on again.</summary>
    private async ValueTask<StepResult> RunAtomicallyAsync(List<TextPart> parts, StateParameters parameters, Call call)
    {
        SqlOptions options = connection.Client.Options;

        // A write is atomic by itself only if nothing that could fail follows it. Queries before it have to see the same state.
        int write = parts.FindIndex(static part => part is SqlText { IsQuery: false });
        bool needsTransaction = write >= 0
            && (parts.OfType<SqlText>().Skip(1).Any() || parts.Skip(write).OfType<Pragma>().Any(ConnectionPragmas.MayFail));
        try
        {
            if (!needsTransaction)
            {
                return await RunEachAsync(parts, parameters, call).ConfigureAwait(false);
            }

            await Transactions.BeginForTextAsync(call).ConfigureAwait(false);
            StepResult result = await RunEachAsync(parts, parameters, call).ConfigureAwait(false);
            await Transactions.CommitAsync(call.Restart(call.Limit)).ConfigureAwait(false);
            return result;
        }
        catch
        {
            Transactions.Rollback();
            connection.Client.Options = options;
            throw;
        }
    }

    private async ValueTask<StepResult> RunEachAsync(List<TextPart> parts, StateParameters parameters, Call call)
    {
        List<StepResult> results = [];
        long writtenBefore = connection.AppliedWrites;
        foreach (TextPart part in parts)
        {
            // Callers take a cancellation, and most errors of the cluster, to mean that nothing was written.
            bool hasWritten = connection.AppliedWrites != writtenBefore;
            Call next = call.Restart(call.Limit) with { Token = hasWritten ? default : call.Token };
            try
            {
                results.Add(await RunAsync(part, parameters, next).ConfigureAwait(false));
            }
            catch (RaftActorsException e) when (hasWritten && e is not DbOutcomeUnknownException)
            {
                throw new DbOutcomeUnknownException(
                    new InvalidOperationException($"Only the first transactions of the text were applied. {e.Message}", e));
            }
        }

        return StepResult.Concat(results);
    }

    private async ValueTask<StepResult> RunAsync(TextPart part, StateParameters parameters, Call call)
    {
        switch (part)
        {
            case SqlText { PragmaTables: [] } text:
                return StepResult.Of(await connection.RunAsync(text, parameters, call).ConfigureAwait(false));
            case SqlText query:
                return await RunWithPragmaTablesAsync(query, parameters, call).ConfigureAwait(false);
            case Pragma pragma:
                return await Pragmas.RunAsync(pragma, call).ConfigureAwait(false);
            case TransactionStatement statement:
                await Transactions.RunAsync(statement, call).ConfigureAwait(false);
                break;
            case Vacuum { Target: { } target }:
                await VacuumIntoAsync(target, parameters, call).ConfigureAwait(false);
                break;
        }

        return StepResult.Unchanged;
    }

    private async ValueTask<StepResult> RunWithPragmaTablesAsync(SqlText query, StateParameters parameters, Call call)
    {
        Dictionary<string, StepResult> answers = new(StringComparer.Ordinal);
        foreach (string pragma in query.PragmaTables)
        {
            StepResult namesake = await RunAsync(PragmaTables.FindNamesake(pragma), parameters, call).ConfigureAwait(false);
            if (namesake.Sets[0].Rows is [] && !connection.Client.NeedsTemporary(PragmaTables.Prefix + pragma))
            {
                answers[pragma] = await RunAsync(TextParser.Parse($"PRAGMA {pragma}")[0], parameters, call).ConfigureAwait(false);
            }
        }

        return await RunAsync(PragmaTables.Define(query, answers), parameters, call).ConfigureAwait(false);
    }

    private async ValueTask VacuumIntoAsync(string target, StateParameters parameters, Call call)
    {
        if (Transactions.IsExplicit)
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, "cannot VACUUM from within a transaction");
        }

        StepResult name = await RunAsync(new SqlText($"SELECT {target}", "SELECT"), parameters, call).ConfigureAwait(false);
        if (name.Sets is not [{ Rows: [[string path]] }])
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, "non-text filename");
        }

        (DatabaseClient client, call) = await connection.ConnectAsync(call).ConfigureAwait(false);
        ClientView view = await client.OpenViewAsync(call).ConfigureAwait(false);
        try
        {
            await call.RunBlockingAsync(Write).ConfigureAwait(false);
        }
        catch (Exception) when (view.WhyClosed is { } why)
        {
            throw Failures.ReadEnded(why);
        }
        finally
        {
            view.Return();
        }

        bool Write()
        {
            VacuumInto.Write(view, path, call.Token);
            return true;
        }
    }
}
