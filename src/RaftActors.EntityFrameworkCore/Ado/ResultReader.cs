using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Reads what a write has returned.</summary>
internal sealed class ResultReader(StepResult result) : RowReader
{
    private int _set;
    private int _row = -1;
    private bool _isClosed;

    public override string[]? Columns => Current?.Columns;

    public override string?[]? DeclaredTypes => Current?.DeclaredTypes;

    public override object[]? First => Current?.Rows.FirstOrDefault();

    public override object[]? Row => Current?.Rows.ElementAtOrDefault(_row);

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected => result.Changes;

    private StepResult.Set? Current => _set < result.Sets.Length ? result.Sets[_set] : null;

    public override bool Read() => Current is { } set && (_row = Math.Min(_row + 1, set.Rows.Length)) < set.Rows.Length;

    public override bool NextResult()
    {
        (_set, _row) = (_set + 1, -1);
        return Current is not null;
    }

    public override void Close() => Discard();

    public override void Discard() => (_isClosed, _set) = (true, result.Sets.Length);
}
