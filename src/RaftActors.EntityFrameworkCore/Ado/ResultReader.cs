using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Reads a result that is already complete in memory, such as that of an applied write.</summary>
internal sealed class ResultReader(StepResult result) : RowReader
{
    /// <summary>The index of the current result set; beyond the last one at the end, and once the reader is closed.</summary>
    private int _set;

    /// <summary>
    /// The index of the current row in its result set; -1 before the first <see cref="Read"/>, and the number of rows after the last.
    /// </summary>
    private int _row = -1;

    private bool _isClosed;

    public override string[]? Columns => Current?.Columns;

    public override string?[]? DeclaredTypes => Current?.DeclaredTypes;

    /// <summary>The first row of the current result set, whatever the position; null if it has none.</summary>
    public override object[]? First => Current?.Rows.FirstOrDefault();

    /// <summary>The current row; null before the first row, and after the last.</summary>
    public override object[]? Row => Current?.Rows.ElementAtOrDefault(_row);

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected => result.Changes;

    /// <summary>The current result set; null after the last one.</summary>
    private StepResult.Set? Current => _set < result.Sets.Length ? result.Sets[_set] : null;

    public override bool Read()
    {
        if (Current is not { } set)
        {
            return false;
        }

        _row = Math.Min(_row + 1, set.Rows.Length);
        return _row < set.Rows.Length;
    }

    public override bool NextResult()
    {
        _set++;
        _row = -1;
        return Current is not null;
    }

    public override void Close() => Discard();

    /// <summary>Closes the reader, and moves it behind its last result set.</summary>
    public override void Discard()
    {
        _isClosed = true;
        _set = result.Sets.Length;
    }
}
