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
    /// <summary>
    /// The most searches of a non-unique index that one SQL text may have and still count as cheap. Each may visit a whole table, and
    /// further searches could visit the same rows again, as often as the text is long.
    /// </summary>
    private const int MaxSearches = 1;

    /// <summary>
    /// The types of the database's columns, which tell whether a write may convert a real number to text. That conversion differs between
    /// versions of SQLite.
    /// </summary>
    private readonly ColumnTypes _types = new(db);

    /// <summary>
    /// The <see cref="Schema.Hash"/> of the database when this object was created. The results of <see cref="KindOf"/> hold only for that
    /// schema.
    /// </summary>
    public ulong SchemaHash { get; } = new Schema(db, withStatistics: false).Hash;

    /// <summary>
    /// Classifies an SQL text by its statements' bytecode, without running it: whether it finds all rows by key, so that its cost is
    /// bounded, and if so, whether it has to run on a draft first, because it may roll back the transaction or depend on the version of
    /// SQLite.
    /// </summary>
    /// <param name="text">The statements of one text, on that connection, with their values bound.</param>
    public WriteKind KindOf(IEnumerable<Statement> text)
    {
        bool needsDraft = false;
        bool mayDraw = false;
        int searches = 0;
        foreach (Statement statement in text)
        {
            bool isPlainDml = statement.Verb is "INSERT" or "UPDATE" or "DELETE" or "REPLACE" or "SELECT" or "WITH";
            if (!isPlainDml || statement.NeedsVersionRaise || statement.WhyLocal is not null)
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
            mayDraw |= programs.Exists(static program => program.Exists(static at => at.Function is "random" or "randomblob"));
        }

        if (needsDraft)
        {
            return WriteKind.NeedsDraft;
        }

        return mayDraw ? WriteKind.PortableWithSeed : WriteKind.Portable;
    }

    /// <summary>
    /// Returns the statement's bytecode from <c>EXPLAIN</c>, split into programs: its own first, then one for each trigger and each action
    /// of a foreign key. Each program begins at address 0.
    /// </summary>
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
