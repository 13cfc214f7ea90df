using System.Diagnostics.CodeAnalysis;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>
/// Runs a connection's command texts. Most are plain SQL, whose rows are streamed. A text with pragmas, transaction statements or
/// <c>VACUUM</c> has several parts, and runs to its end before its reader is returned.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class TextRunner(ReplicatedConnection connection)
{
    /// <summary>Carries out the pragmas that concern the connection, which SQLite never sees.</summary>
    private ConnectionPragmas Pragmas => field ??= new(connection);

    private TransactionControl Transactions => connection.Transactions;

    /// <summary>
    /// Parses a command's text, runs it, and returns its reader. Plain SQL goes straight to the connection, where a query can stream its
    /// rows; any other text runs to its end first.
    /// </summary>
    public ValueTask<ReplicatedReader> RunAsync(string sql, StateParameters parameters, CallContext call)
    {
        List<TextPart> parts = TextParser.Parse(sql);
        return parts is [SqlText { PragmaTables: [] } only]
            ? connection.RunAsync(only, parameters, call)
            : RunWholeAsync(parts, parameters, call);
    }

    /// <summary>
    /// Runs all parts of a text, and returns a reader over their collected results. Outside of a transaction the text is atomic, unless it
    /// has transaction statements or <c>VACUUM INTO</c>.
    /// </summary>
    private async ValueTask<ReplicatedReader> RunWholeAsync(List<TextPart> parts, StateParameters parameters, CallContext call)
    {
        bool isAtomic = Transactions.Current is null
            && !parts.Exists(static part => part is TransactionStatement or Vacuum { Target: { } });
        StepResult result = isAtomic
            ? await RunAtomicallyAsync(parts, parameters, call).ConfigureAwait(false)
            : await RunEachAsync(parts, parameters, call).ConfigureAwait(false);
        return new(new ResultReader(result));
    }

    /// <summary>
    /// Runs the parts of a command's text (its SQL and its pragmas) so that all or none take effect, in an implicit transaction if that is
    /// needed. A text that fails leaves nothing, not even foreign keys that it has turned off and meant to turn on again.
    /// </summary>
    private async ValueTask<StepResult> RunAtomicallyAsync(List<TextPart> parts, StateParameters parameters, CallContext call)
    {
        SqlOptions options = connection.ClientState.Options;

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
            connection.ClientState.Options = options;
            throw;
        }
    }

    /// <summary>
    /// Runs the parts of a text in order, each with the full timeout, and combines their results. Once a part has written, the rest cannot
    /// be cancelled, and an error of the cluster is reported as an unknown outcome.
    /// </summary>
    private async ValueTask<StepResult> RunEachAsync(List<TextPart> parts, StateParameters parameters, CallContext call)
    {
        List<StepResult> results = [];
        long writtenBefore = connection.AppliedWrites;
        foreach (TextPart part in parts)
        {
            // Callers take a cancellation, and most errors of the cluster, to mean that nothing was written.
            bool hasWritten = connection.AppliedWrites != writtenBefore;
            CallContext next = call.Restart(call.Limit) with { Token = hasWritten ? default : call.Token };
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

    /// <summary>
    /// Runs one part of a text to its end: SQL, a pragma, a transaction statement or <c>VACUUM INTO</c>. A plain <c>VACUUM</c> does
    /// nothing.
    /// </summary>
    private async ValueTask<StepResult> RunAsync(TextPart part, StateParameters parameters, CallContext call)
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

    /// <summary>
    /// Runs a query that reads pragmas of the connection as tables (<c>pragma_...</c>). It runs each such pragma first, and gives the query
    /// its answer, unless the application has a table of that name.
    /// </summary>
    private async ValueTask<StepResult> RunWithPragmaTablesAsync(SqlText query, StateParameters parameters, CallContext call)
    {
        Dictionary<string, StepResult> answers = new(StringComparer.Ordinal);
        foreach (string pragma in query.PragmaTables)
        {
            StepResult namesake = await RunAsync(PragmaTables.FindNamesake(pragma), parameters, call).ConfigureAwait(false);
            if (namesake.Sets[0].Rows is [] && !connection.ClientState.NeedsTemporary(PragmaTables.Prefix + pragma))
            {
                answers[pragma] = await RunAsync(TextParser.Parse($"PRAGMA {pragma}")[0], parameters, call).ConfigureAwait(false);
            }
        }

        return await RunAsync(PragmaTables.Define(query, answers), parameters, call).ConfigureAwait(false);
    }

    /// <summary>
    /// Carries out <c>VACUUM INTO</c>: evaluates the target's expression to a path, and writes the current state there as a plain SQLite
    /// file, on this node only.
    /// </summary>
    private async ValueTask VacuumIntoAsync(string target, StateParameters parameters, CallContext call)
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
