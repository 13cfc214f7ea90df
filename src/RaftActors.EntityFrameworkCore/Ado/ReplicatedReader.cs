using System.Data;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The reader that the application gets. It converts values exactly as that of Microsoft.Data.Sqlite does.</summary>
/// <param name="rows">Its rows.</param>
/// <param name="source">Null for the results of a write that has been applied.</param>
/// <param name="token">That of its command.</param>
internal sealed class ReplicatedReader(RowReader rows, IReaderSource? source = null, CancellationToken token = default) : RowReader
{
    private object[]? _row;
    private bool _isClosed;
    private bool _isAfterLastRow;

    // For each column of the current result, the last type that GetFieldType has found in a value. A NULL has that type too.
    private Type?[]? _knownTypes;

    /// <summary>Set before the application gets the reader.</summary>
    public ReplicatedConnection? Connection { get; set; }

    /// <summary>Called once, when it is closed.</summary>
    public Action<ReplicatedReader>? OnClosed { get; set; }

    public override string[]? Columns => rows.Columns;

    public override string?[]? DeclaredTypes => rows.DeclaredTypes;

    public override object[]? First => _isAfterLastRow ? null : rows.First;

    public override bool HasRows => rows.HasRows;

    public override int FieldCount => _isClosed ? throw new InvalidOperationException("The reader is closed.") : base.FieldCount;

    // Another thread may close the view at any time. That must not take the row away from the getters.
    public override object[]? Row => _row;

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected => rows.RecordsAffected;

    /// <summary>Whether it is within a result of that source. SQLite holds on to a state only for so long.</summary>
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

    // A write that has been applied must not end as cancelled.
    public override Task<bool> ReadAsync(CancellationToken cancellationToken) =>
        base.ReadAsync(source is null ? CancellationToken.None : cancellationToken);

    public override Task<bool> NextResultAsync(CancellationToken cancellationToken) =>
        base.NextResultAsync(source is null ? CancellationToken.None : cancellationToken);

    /// <summary>Runs the remaining statements, as other providers do.</summary>
    public override void Close()
    {
        try
        {
            FinishIfOf(source);
        }
        finally
        {
            Discard();
        }
    }

    /// <summary>Runs the remaining statements if it reads from that source.</summary>
    public void FinishIfOf(IReaderSource? ending)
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

    public override void Discard()
    {
        Connection?.Guard.Check();
        if (!_isClosed)
        {
            (_isClosed, _row) = (true, null);
            rows.Discard();
            source?.OnReaderClosed();
            OnClosed?.Invoke(this);
        }
    }

    public override T GetFieldValue<T>(int ordinal) => ClientValues.As<T>(GetValue(ordinal));

    public override object GetValue(int ordinal) => base.GetValue(_row is null ? ordinal : Checked(ordinal, _row));

    // Of columns with the same name, as in a join, Microsoft.Data.Sqlite takes the last.
    public override int GetOrdinal(string name)
    {
        string found = GetName(base.GetOrdinal(name));
        if (found != name && Array.Exists(Columns!, other => other != found && other.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            throw new InvalidOperationException($"The name {name} fits several columns, which differ only in case.");
        }

        return Array.LastIndexOf(Columns!, found);
    }

    public override string GetName(int ordinal) => base.GetName(Checked(ordinal, Columns));

    public override string GetDataTypeName(int ordinal) => base.GetDataTypeName(Checked(ordinal, Columns));

    public override Type GetFieldType(int ordinal)
    {
        Type type = base.GetFieldType(Checked(ordinal, Columns));
        _knownTypes ??= new Type?[FieldCount];
        if ((Row ?? First)?[ordinal] is not (null or DBNull))
        {
            _knownTypes[ordinal] = type;
        }

        return _knownTypes[ordinal] ?? type;
    }

    public override DataTable GetSchemaTable() => SchemaTable.Of(this, (rows as StateReader)?.FindOrigins(), Connection!);

    private static int Checked(int ordinal, Array? columns) => columns is null || (uint)ordinal < columns.Length
        ? ordinal
        : throw new ArgumentOutOfRangeException(nameof(ordinal), ordinal, "The result has no such column.");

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
        catch (Exception e) when (source?.Explain(e) is { } explained)
        {
            throw explained;
        }
        catch (SqliteException)
        {
            source?.OnStatementFailed();
            throw;
        }
    }
}
