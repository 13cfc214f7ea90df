using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Plans;

/// <summary>
/// Classifies a statement by its bytecode, which unlike its text includes views, triggers, cascades, defaults, checks and indexes.
/// </summary>
/// <remarks>
/// SQLite may change its bytecode, so only the caller's node reads it, to choose the way of a write. No member's result depends on that.
/// </remarks>
internal static class WritePlan
{
    /// <param name="db">A connection that enforces foreign keys.</param>
    /// <param name="statement">A statement of that connection, with its values bound.</param>
    public static WriteKind KindOf(Database db, Statement statement)
    {
        if (statement.Verb is not ("INSERT" or "UPDATE" or "DELETE" or "REPLACE" or "SELECT" or "WITH") || statement.NeedsVersionRaise)
        {
            return WriteKind.UnknownCost;
        }

        List<List<Instruction>> programs = ProgramsOf(db, statement);
        if (!KeyLoops.AreAllByKey(programs) || !programs.TrueForAll(static program => program.TrueForAll(KnownFunctions.Allow)))
        {
            return WriteKind.UnknownCost;
        }

        return RealToText.MayOccurIn(programs, statement.Values) ? WriteKind.LibraryDependent : WriteKind.Portable;
    }

    /// <summary>The statement's own program, and one for each trigger and each action of a foreign key.</summary>
    private static List<List<Instruction>> ProgramsOf(Database db, Statement statement)
    {
        List<List<Instruction>> programs = [];
        foreach (Instruction instruction in db.Query($"EXPLAIN {statement.Text}").Select(Instruction.Of))
        {
            if (instruction.Address == 0)
            {
                programs.Add([]);
            }

            programs[^1].Add(instruction);
        }

        return programs;
    }
}
