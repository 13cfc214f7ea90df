using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>One command text of a <see cref="WriteRequest"/>, with the values of its parameters.</summary>
/// <param name="Sql">One or more statements.</param>
/// <param name="Names">The names of the parameters; an empty one for <c>?</c>.</param>
/// <param name="Values">The value for each name: null, a long, a double, a string, bytes or a <see cref="Generated"/>.</param>
internal sealed record Step(string Sql, string[] Names, object?[] Values)
{
    /// <summary>
    /// True if the whole request fails unless this step changes exactly one row, as EF Core's check for concurrency conflicts demands.
    /// </summary>
    public bool ExpectsOneRow { get; init; }

    /// <summary>
    /// The time, the random seed and the options with which the step has run in a transaction's draft, the private copy of the database on
    /// its own node. Members adopt them, so that it has the same results again. Null for a step that has not run on a draft.
    /// </summary>
    public StatementContext? Context { get; init; }

    /// <summary>
    /// True if this result makes the whole request fail: it is a SQL error, or the step <see cref="ExpectsOneRow"/> and has changed another
    /// number of rows or has returned none.
    /// </summary>
    public bool HasFailed(StepResult result)
    {
        if (result.Error is not null)
        {
            return true;
        }

        return ExpectsOneRow && (result.Changes != 1 || result.Sets is [{ Rows: [] }, ..]);
    }

    /// <summary>
    /// Runs the step's SQL to its end, and returns all its results. An error of the statement, or a parameter without a value, is returned
    /// as <see cref="StepResult.Error"/> and not thrown.
    /// </summary>
    /// <param name="session">A member's session within a command, or a draft.</param>
    /// <param name="earlier">The results of the steps before this one, which its <see cref="Generated"/> values refer to.</param>
    /// <param name="isKnownValid">True if the proposing node has prepared the text on the same schema.</param>
    /// <exception cref="CommandAbortedException">This member's SQLite cannot prepare a text that is known to be valid.</exception>
    public StepResult RunOn(WriteSession session, List<StepResult> earlier, bool isKnownValid = false)
    {
        try
        {
            if (Context is { } context)
            {
                session.Adopt(context);
            }

            return StepResult.Of(new StateReader(session, Sql, ParametersAfter(earlier)));
        }
        catch (SqliteException e) when (ResultCodes.IsOfStatement(e))
        {
            // The session marks the errors that the data has caused. Any other has come from preparing the text.
            if (isKnownValid && Rejections.ReasonOf(e) is null)
            {
                throw new CommandAbortedException(
                    $"A write is valid on its own node, but not with SQLite {SqliteLibrary.NameOf(SqliteLibrary.Version)} on this member: "
                    + e.Message);
            }

            return new(0, []) { Error = (e.SqliteExtendedErrorCode, e.Message) };
        }
        catch (InvalidOperationException e) when (StateParameters.IsMissingValue(e))
        {
            return new(0, []) { Error = (ResultCodes.Ok, e.Message) };
        }
    }

    /// <summary>
    /// Builds the parameters to bind. Each <see cref="Generated"/> value is replaced with what the earlier step has returned.
    /// </summary>
    public StateParameters ParametersAfter(List<StepResult> earlier)
    {
        StateParameters parameters = new();
        for (int i = 0; i < Names.Length; i++)
        {
            parameters.Add(new SqliteParameter(Names[i], Values[i] is Generated source ? source.ValueIn(earlier) : Values[i]));
        }

        return parameters;
    }

    /// <summary>
    /// A placeholder for a value that an earlier step of the same write returns in its first row, such as a generated key.
    /// </summary>
    /// <param name="Step">The index of that step.</param>
    /// <param name="Column">The index of the column in its first result.</param>
    public sealed record Generated(int Step, int Column)
    {
        /// <summary>
        /// Looks up the generated value in the results of the earlier steps. Returns null if its step has returned no row, and so has
        /// failed.
        /// </summary>
        public object? ValueIn(List<StepResult> results) =>
            results.ElementAtOrDefault(Step)?.Sets is [{ Rows: [var row, ..] }, ..] ? row.ElementAtOrDefault(Column) : null;
    }
}
