using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The result that the steps of a commit had on their draft, the private copy of the database on which their transaction ran. Each member
/// reaches this same result, or does not apply the commit.
/// </summary>
/// <param name="Library">The <see cref="SqliteLibrary.Version"/> of the draft's node.</param>
/// <param name="DigestChange">By how much the steps change the digest (the checksum) of the database's content.</param>
internal sealed record DraftResult(int Library, ulong DigestChange)
{
    /// <summary>
    /// The commit's effect as changes of single rows with plain values, for a member on which the SQL would give another result or take
    /// long. Null if rows cannot express it, or would be too large.
    /// </summary>
    public Step[]? Rows { get; init; }

    /// <summary>
    /// True if the SQL took so long on its own node that members should apply the changed <see cref="Rows"/>, if the commit has them,
    /// instead of repeating it.
    /// </summary>
    public bool IsSlow { get; init; }

    /// <summary>
    /// Applies the commit on a member, within a command, so that the data is as it was on the draft (the transaction's private copy), which
    /// a checksum of the content confirms. It runs the changed rows in place of the SQL if it has them, and the SQL was slow, ran on
    /// another version of SQLite, or gives another result here. In that last case, the checksum is not compared again.
    /// </summary>
    /// <exception cref="CommandAbortedException">
    /// This member cannot reach the result. A rejection would be wrong, because other members may apply the commit.
    /// </exception>
    public void Reproduce(IEnumerable<Step> steps, WriteSession session)
    {
        ulong digest = session.Digest.Value + DigestChange;
        string? failure;
        if (Rows is null)
        {
            failure = Run(steps, session) ?? Verify(digest, session);
        }
        else if (IsSlow || Library != SqliteLibrary.Version)
        {
            failure = RunRows(session) ?? Verify(digest, session);
        }
        else
        {
            failure = RunStepsOrRows(steps, digest, session);
        }

        if (failure is not null)
        {
            throw new CommandAbortedException(
                $"A write has succeeded with SQLite {SqliteLibrary.NameOf(Library)} on its own node, but not with "
                + $"{SqliteLibrary.NameOf(SqliteLibrary.Version)} on this member: {failure}");
        }
    }

    /// <summary>Runs the steps until one fails. Returns the reason of that failure; null if all have succeeded.</summary>
    private static string? Run(IEnumerable<Step> steps, WriteSession session)
    {
        foreach (Step step in steps)
        {
            StepResult result = step.RunOn(session, earlier: []);
            if (step.HasFailed(result))
            {
                return result.Error?.Message ?? "a row is missing.";
            }
        }

        return null;
    }

    /// <summary>
    /// Compares the digest (the checksum) of the member's content with the one that the commit has led to on its own node. Returns the
    /// reason for an error message if they differ; null if they are equal.
    /// </summary>
    private static string? Verify(ulong digest, WriteSession session) =>
        session.Digest.ComputeValue() == digest ? null : "it leads to other data.";

    /// <summary>
    /// Applies the changed <see cref="Rows"/>, with triggers and checks off, because the rows include their effects. Returns why that has
    /// failed; null if it has succeeded.
    /// </summary>
    private string? RunRows(WriteSession session) => session.WriteRows(() => Run(Rows!, session));

    /// <summary>
    /// Runs the SQL, and if that misses the result that the transaction had on its own node, undoes it and applies the changed rows
    /// instead. Even the same version of SQLite may give another result: on another platform, or if either file has a damaged row. Returns
    /// why the rows have failed; null on success.
    /// </summary>
    private string? RunStepsOrRows(IEnumerable<Step> steps, ulong digest, WriteSession session)
    {
        WriteSession.NestedStart attempt = session.BeginNested();
        bool isReproduced = Run(steps, session) is null && Verify(digest, session) is null;
        session.EndNested(attempt, keepChanges: isReproduced);

        // The rows are the draft's result. Its digest also covers their unchanged columns, so damage on that one node would stop all
        // others if it were verified here. The comparison of states finds such damage, and decides by majority.
        return isReproduced ? null : RunRows(session);
    }
}
