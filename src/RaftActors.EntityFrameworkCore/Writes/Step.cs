using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>One command text of a <see cref="WriteRequest"/>.</summary>
/// <param name="Sql">One or more statements.</param>
/// <param name="Names">Those of the parameters; empty for <c>?</c>.</param>
/// <param name="Values">Null, a long, a double, a string, bytes or a <see cref="Generated"/>.</param>
internal sealed record Step(string Sql, string[] Names, object?[] Values)
{
    /// <summary>The request fails unless the step changes exactly one row.</summary>
    public bool ExpectsOneRow { get; init; }

    /// <summary>Null unless it has run in a transaction, whose results it must have again.</summary>
    public StatementContext? Context { get; init; }

    /// <summary>Whether it makes its request fail.</summary>
    public bool HasFailed(StepResult result) =>
        result.Error is not null || (ExpectsOneRow && (result.Changes != 1 || result.Sets is [{ Rows: [] }, ..]));

    /// <param name="session">A member's session within a command, or a draft.</param>
    /// <param name="earlier">The results of the steps before it.</param>
    /// <param name="isKnownValid">Its node has prepared the text on the same schema.</param>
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

    public StateParameters ParametersAfter(List<StepResult> earlier)
    {
        StateParameters parameters = new();
        for (int i = 0; i < Names.Length; i++)
        {
            parameters.Add(new SqliteParameter(Names[i], Values[i] is Generated source ? source.ValueIn(earlier) : Values[i]));
        }

        return parameters;
    }

    /// <summary>A value in the first row that an earlier step has returned, such as a key.</summary>
    public sealed record Generated(int Step, int Column)
    {
        /// <summary>Null if that step has returned none, and so has failed.</summary>
        public object? ValueIn(List<StepResult> results) =>
            results.ElementAtOrDefault(Step)?.Sets is [{ Rows: [var row, ..] }, ..] ? row.ElementAtOrDefault(Column) : null;
    }
}
