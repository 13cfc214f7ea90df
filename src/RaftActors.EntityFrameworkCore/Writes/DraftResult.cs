using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>What the steps of a commit have done in their draft. Each member reaches this result, or does not apply the commit.</summary>
/// <param name="Library">The <see cref="SqliteLibrary.Version"/> of the draft's node.</param>
/// <param name="DigestChange">By how much the steps change the digest of the state.</param>
internal sealed record DraftResult(int Library, ulong DigestChange)
{
    /// <summary>The same effect as changes of single rows; null if the commit cannot carry those.</summary>
    public Step[]? Rows { get; init; }

    /// <inheritdoc cref="Sqlite.Clients.WriteCost.IsSlow"/>
    public bool IsSlow { get; init; }

    /// <summary>Applies the commit within a command.</summary>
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

    /// <summary>Returns why a step has failed; null if none has.</summary>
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

    private static string? Verify(ulong digest, WriteSession session) =>
        session.Digest.ComputeValue() == digest ? null : "it leads to other data.";

    private string? RunRows(WriteSession session) => session.WriteRows(() => Run(Rows!, session));

    /// <summary>The same library may still give another result: on another platform, or if either file has a damaged row.</summary>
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
