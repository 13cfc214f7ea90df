using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The writing statements that a transaction on a <see cref="Draft"/> has run, and has not rolled back. Its commit is made of them.
/// </summary>
internal sealed class DraftLog : IRedoLog
{
    /// <summary>
    /// The capacity, in statements, beyond which this log holds too much memory. Its draft (the private copy of the database on which
    /// transactions run) is then closed instead of reused.
    /// </summary>
    private const int ManyEntries = 10_000;

    /// <summary>The recorded statements, in the order in which they ran.</summary>
    private readonly List<Entry> _entries = [];

    /// <summary>The recorded statements, in the order in which members have to repeat them.</summary>
    public IReadOnlyList<Entry> Entries => _entries;

    /// <summary>The number of recorded statements. A savepoint remembers it as the position for <see cref="Truncate"/>.</summary>
    public long Length => _entries.Count;

    /// <summary>
    /// True if the log has had very many entries, and still holds the memory for them. Its draft is then closed, not reused.
    /// </summary>
    public bool HasLargeCapacity => _entries.Capacity > ManyEntries;

    /// <summary>
    /// A lower bound for the encoded size of all entries, in bytes. It lets a transaction fail as soon as it is certain to be too large.
    /// </summary>
    public long MinBytes => _entries is [.., var last] ? last.MinBytes : 0;

    /// <summary>
    /// True if a recorded statement has changed the schema or its statistics, even if that was rolled back. The commit can then not be
    /// expressed as changes of single rows.
    /// </summary>
    public bool HasChangedPlans { get; private set; }

    /// <summary>
    /// Records a writing statement that has succeeded, with a copy of its values, and with the time, seed and options that it ran with.
    /// </summary>
    public void Add(Statement statement, in StatementContext context)
    {
        HasChangedPlans |= statement.ChangesPlans;

        // The application may reuse its arrays.
        object?[] values = Array.ConvertAll(statement.Values, static value => value is byte[] blob ? blob.Clone() : value);
        long bytes = sizeof(ulong) + values.Sum(static value => 1L + LengthOf(value));
        bool changesSchema = statement.ChangesSchema || statement.NeedsVersionRaise || context.Options != SqlOptions.None;
        _entries.Add(new(statement.Source, statement.Parameters, values, context, changesSchema, MinBytes + bytes)
        {
            IsTemporary = statement.IsTemporary,
        });
    }

    /// <summary>Forgets the statements from this position on, because they were rolled back or have been committed.</summary>
    public void Truncate(long length) => _entries.RemoveRange((int)length, _entries.Count - (int)length);

    /// <summary>
    /// Returns the number of characters of a text or of bytes of a blob; 0 for any other value. It serves as a lower bound for the value's
    /// encoded size.
    /// </summary>
    private static int LengthOf(object? value) => value switch
    {
        string text => text.Length,
        byte[] blob => blob.Length,
        _ => 0,
    };

    /// <summary>One recorded statement.</summary>
    /// <param name="Sql">The statement as the application has written it.</param>
    /// <param name="Names">The names of its parameters; null for <c>?</c>.</param>
    /// <param name="Values">The values of its parameters.</param>
    /// <param name="Context">The time, the random seed and the options that it ran with.</param>
    /// <param name="ChangesSchema">True if it needs the rules of a migration: it changes the schema, or ran with an option set.</param>
    /// <param name="MinBytes">A lower bound for the encoded size of this entry and all before it.</param>
    public sealed record Entry(
        string Sql, string?[] Names, object?[] Values, StatementContext Context, bool ChangesSchema, long MinBytes)
    {
        /// <summary>
        /// True if the statement changes nothing but temporary objects. A transaction with only such statements needs no commit in the log.
        /// </summary>
        public bool IsTemporary { get; init; }
    }
}
