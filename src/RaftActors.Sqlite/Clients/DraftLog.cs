using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>What a transaction on a <see cref="Draft"/> has written, and has not rolled back.</summary>
internal sealed class DraftLog : IRedoLog
{
    private const int ManyEntries = 10_000;

    private readonly List<Entry> _entries = [];

    public IReadOnlyList<Entry> Entries => _entries;

    public long Length => _entries.Count;

    /// <summary>It has had many entries, and still has their capacity.</summary>
    public bool HasBeenLong => _entries.Capacity > ManyEntries;

    /// <summary>No encoding of the entries is smaller.</summary>
    public long LeastBytes => _entries is [.., var last] ? last.LeastBytes : 0;

    /// <summary>A statement has changed the schema or its statistics, even if that was rolled back.</summary>
    public bool HasChangedPlans { get; private set; }

    public void Add(Statement statement, in StatementContext context)
    {
        HasChangedPlans |= statement.ChangesPlans;

        // The application may reuse its arrays.
        object?[] values = Array.ConvertAll(statement.Values, static value => value is byte[] blob ? blob.Clone() : value);
        long bytes = sizeof(ulong) + values.Sum(static value => 1L + (value is string text ? text.Length : (value as byte[])?.Length ?? 0));
        bool changesSchema = statement.ChangesSchema || statement.NeedsVersionRaise || context.Options != SqlOptions.None;
        _entries.Add(new(statement.Source, statement.Parameters, values, context, changesSchema, LeastBytes + bytes)
        {
            IsTemporary = statement.IsTemporary,
        });
    }

    public void Truncate(long length) => _entries.RemoveRange((int)length, _entries.Count - (int)length);

    public IEnumerable<(string Sql, StatementContext Context, object?[] Values)> Statements() =>
        _entries.Select(static entry => (entry.Sql, entry.Context, entry.Values));

    /// <summary>One statement. Its bytes include those of the entries before it.</summary>
    public sealed record Entry(
        string Sql, string?[] Names, object?[] Values, StatementContext Context, bool ChangesSchema, long LeastBytes)
    {
        /// <inheritdoc cref="Statement.IsTemporary"/>
        public bool IsTemporary { get; init; }
    }
}
