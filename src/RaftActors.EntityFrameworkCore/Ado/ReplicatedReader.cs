using System.Data;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The ADO.NET reader that the application gets. It converts values exactly as that of Microsoft.Data.Sqlite does.</summary>
/// <param name="rows">The underlying reader.</param>
/// <param name="source">
/// The view or transaction on which its SQL runs; null for a result that is complete, as that of an applied write is.
/// </param>
/// <param name="token">The cancellation token of its command.</param>
internal sealed class ReplicatedReader(RowReader rows, IReaderSource? source = null, CancellationToken token = default) : RowReader
{
    /// <summary>The current row, as of the last step of the underlying reader; null if there is none.</summary>
    private object[]? _row;

    private bool _isClosed;

    /// <summary>True once <see cref="Read"/> has returned false for the current result set.</summary>
    private bool _isAfterLastRow;

    /// <summary>
    /// For each column of the current result set, the last type that <see cref="GetFieldType"/> has found in a value. It reports that type
    /// for a NULL too.
    /// </summary>
    private Type?[]? _knownTypes;

    /// <summary>The connection that has created the reader. It is set before the application gets the reader.</summary>
    public ReplicatedConnection? Connection { get; set; }

    /// <summary>The callback that runs once, when the reader is closed. The connection uses it to stop tracking the reader.</summary>
    public Action<ReplicatedReader>? OnClosed { get; set; }

    public override string[]? Columns => rows.Columns;

    public override string?[]? DeclaredTypes => rows.DeclaredTypes;

    /// <summary>The first row of the current result set; null if it has none, or once all its rows have been read.</summary>
    public override object[]? First => _isAfterLastRow ? null : rows.First;

    public override bool HasRows => rows.HasRows;

    public override int FieldCount => _isClosed ? throw new InvalidOperationException("The reader is closed.") : base.FieldCount;

    /// <summary>
    /// The current row; null if there is none. It is kept here, because another thread may close the view at any time, and that must not
    /// take the row away from the getters.
    /// </summary>
    public override object[]? Row => _row;

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected => rows.RecordsAffected;

    /// <summary>
    /// True if this reader reads from the given read view, and has not finished its current result set. SQLite keeps a snapshot only for
    /// that long, so only then does a further query share the view.
    /// </summary>
    public bool IsReading(IReaderSource view) => source == view && First is not null;

    public override bool Read()
    {
        _isAfterLastRow = !Advance(static rows => rows.Read());
        return !_isAfterLastRow;
    }

    public override bool NextResult()
    {
        _isAfterLastRow = false;
        _knownTypes = null;
        return Advance(static rows => rows.NextResult());
    }

    /// <summary>Moves to the next row. The token is ignored for the results of an applied write, which must not end as cancelled.</summary>
    public override Task<bool> ReadAsync(CancellationToken cancellationToken) =>
        base.ReadAsync(source is null ? CancellationToken.None : cancellationToken);

    /// <summary>
    /// Moves to the next result set. The token is ignored for the results of an applied write, which must not end as cancelled.
    /// </summary>
    public override Task<bool> NextResultAsync(CancellationToken cancellationToken) =>
        base.NextResultAsync(source is null ? CancellationToken.None : cancellationToken);

    /// <summary>Runs the text's remaining statements, as other providers do, and closes the reader.</summary>
    public override void Close()
    {
        try
        {
            FinishIfFrom(source);
        }
        finally
        {
            Discard();
        }
    }

    /// <summary>
    /// Runs the statements of the command's text that this reader has not reached yet, so that they are not lost when the given read view
    /// or transaction ends. Does nothing if the reader belongs to another one, or has finished already.
    /// </summary>
    public void FinishIfFrom(IReaderSource? ending)
    {
        if (source == ending && !rows.IsClosed)
        {
            Advance(static rows =>
            {
                rows.Close();
                return false;
            });
        }
    }

    /// <summary>
    /// Closes the reader without running its remaining statements, and tells its source and its connection. Further calls do nothing.
    /// </summary>
    public override void Discard()
    {
        Connection?.Guard.Check();
        if (!_isClosed)
        {
            _isClosed = true;
            _row = null;
            rows.Discard();
            source?.OnReaderClosed();
            OnClosed?.Invoke(this);
        }
    }

    /// <summary>Returns a column of the current row, converted to the type as Microsoft.Data.Sqlite would convert it.</summary>
    public override T GetFieldValue<T>(int ordinal) => ClientValues.As<T>(GetValue(ordinal));

    /// <summary>Returns a column of the current row as SQLite has stored it. An ordinal outside of the row is an argument error.</summary>
    public override object GetValue(int ordinal) => base.GetValue(_row is null ? ordinal : CheckOrdinal(ordinal, _row));

    /// <summary>
    /// Returns the index of the column with that name. Of several with the same name, as in a join, it takes the last, as
    /// Microsoft.Data.Sqlite does. A name that matches several only by ignoring case is an error.
    /// </summary>
    public override int GetOrdinal(string name)
    {
        string found = GetName(base.GetOrdinal(name));
        if (found != name && Array.Exists(Columns!, other => other != found && other.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            throw new InvalidOperationException($"The name {name} fits several columns, which differ only in case.");
        }

        return Array.LastIndexOf(Columns!, found);
    }

    public override string GetName(int ordinal) => base.GetName(CheckOrdinal(ordinal, Columns));

    public override string GetDataTypeName(int ordinal) => base.GetDataTypeName(CheckOrdinal(ordinal, Columns));

    /// <summary>
    /// Returns the .NET type of a column. SQLite's types belong to values, so for a NULL it returns the type that an earlier call has found
    /// in that column, if any.
    /// </summary>
    public override Type GetFieldType(int ordinal)
    {
        Type type = base.GetFieldType(CheckOrdinal(ordinal, Columns));
        _knownTypes ??= new Type?[FieldCount];
        if ((Row ?? First)?[ordinal] is not (null or DBNull))
        {
            _knownTypes[ordinal] = type;
        }

        return _knownTypes[ordinal] ?? type;
    }

    /// <summary>
    /// Describes the columns of the current result set. Their origins in tables are known only for SQL that is still running on this node,
    /// and not for the finished result of a write.
    /// </summary>
    public override DataTable GetSchemaTable() => SchemaTable.Of(this, (rows as StateReader)?.FindOrigins(), Connection!);

    /// <summary>
    /// Returns the ordinal, or throws if the result has no such column. Without a result, it leaves the error to the caller.
    /// </summary>
    private static int CheckOrdinal(int ordinal, Array? columns) => columns is null || (uint)ordinal < columns.Length
        ? ordinal
        : throw new ArgumentOutOfRangeException(nameof(ordinal), ordinal, "The result has no such column.");

    /// <summary>
    /// Runs one step of the underlying reader, such as reading a row, and keeps its current row. Returns that step's result. The read view
    /// or transaction on which the SQL runs is told beforehand and after a failure, and may replace the error.
    /// </summary>
    private bool Advance(Func<RowReader, bool> step)
    {
        Connection?.Guard.Check();
        if (_isClosed)
        {
            throw new InvalidOperationException("The reader is closed.");
        }

        try
        {
            source?.BeforeStep(token);
            bool hasMore = step(rows);
            _row = rows.Row;
            if (rows.IsClosed && hasMore)
            {
                throw new InvalidOperationException("The reader is closed.");
            }

            return hasMore;
        }
        catch (Exception e) when (source?.TranslateError(e) is { } translated)
        {
            throw translated;
        }
        catch (SqliteException)
        {
            source?.OnStatementFailed();
            throw;
        }
    }
}
