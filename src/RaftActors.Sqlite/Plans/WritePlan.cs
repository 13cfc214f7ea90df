using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Plans;

/// <summary>
/// Classifies a write by its bytecode, which unlike its text includes views, triggers, cascades, defaults, checks and indexes.
/// </summary>
/// <remarks>
/// SQLite may change its bytecode, so only the caller's node reads it, to choose the way of a write. No member's result depends on that.
/// </remarks>
/// <param name="db">A connection that enforces foreign keys. This object is valid until its schema changes.</param>
internal sealed class WritePlan(Database db)
{
    // Further searches could visit the same rows again, as often as the text is long.
    private const int MaxSearches = 1;

    private readonly ColumnTypes _types = new(db);

    /// <summary>The <see cref="Schema.Hash"/> for which its answers hold.</summary>
    public ulong SchemaHash { get; } = new Schema(db, withStatistics: false).Hash;

    /// <param name="text">The statements of one text, on that connection, with their values bound.</param>
    public WriteKind KindOf(IEnumerable<Statement> text)
    {
        bool needsDraft = false;
        int searches = 0;
        foreach (Statement statement in text)
        {
            if (statement.Verb is not ("INSERT" or "UPDATE" or "DELETE" or "REPLACE" or "SELECT" or "WITH")
                || statement.NeedsVersionRaise || statement.WhyLocal is not null)
            {
                return WriteKind.UnknownCost;
            }

            List<List<Instruction>> programs = ProgramsOf(statement);
            searches += KeyLoops.CountSearches(programs[0]);
            if (searches > MaxSearches || !KeyLoops.AreAllByKey(programs) || !programs.TrueForAll(KnownFunctions.Cover))
            {
                return WriteKind.UnknownCost;
            }

            needsDraft |= programs.Exists(program =>
                program.Exists(static at => at.MayRollBack) || new RealToText(program, statement.Values, _types).MayOccur());
        }

        return needsDraft ? WriteKind.NeedsDraft : WriteKind.Portable;
    }

    /// <summary>The statement's own program, and one for each trigger and each action of a foreign key.</summary>
    private List<List<Instruction>> ProgramsOf(Statement statement)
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
