using System.Globalization;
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

    /// <summary>Called once, when it is closed.</summary>
    public Action<ReplicatedReader>? OnClosed { get; set; }

    public override string[]? Columns => rows.Columns;

    public override string?[]? DeclaredTypes => rows.DeclaredTypes;

    public override object[]? First => rows.First;

    // Another thread may close the view at any time. That must not take the row away from the getters.
    public override object[]? Row => _row;

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected => rows.RecordsAffected;

    public override bool Read() => Advance(static rows => rows.Read());

    public override bool NextResult() => Advance(static rows => rows.NextResult());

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
            if (!rows.IsClosed)
            {
                Advance(static rows =>
                {
                    rows.Close();
                    return false;
                });
            }
        }
        finally
        {
            Discard();
        }
    }

    public override void Discard()
    {
        if (!_isClosed)
        {
            (_isClosed, _row) = (true, null);
            rows.Discard();
            source?.OnReaderClosed();
            OnClosed?.Invoke(this);
        }
    }

    // A state machine's reader makes every time UTC, and reads the text 'true' as true.
    public override T GetFieldValue<T>(int ordinal) => GetValue(ordinal) switch
    {
        string text when typeof(T) == typeof(DateTime) || typeof(T) == typeof(DateTime?) => (T)(object)TimeOf(text),
        long or double when typeof(T) == typeof(DateTime) || typeof(T) == typeof(DateTime?) =>
            (T)(object)DateTime.SpecifyKind(base.GetFieldValue<DateTime>(ordinal), DateTimeKind.Unspecified),
        string when typeof(T) == typeof(bool) || typeof(T) == typeof(bool?) => (T)(object)(base.GetFieldValue<long>(ordinal) != 0),
        _ => base.GetFieldValue<T>(ordinal),
    };

    private static DateTime TimeOf(string text) => DateTime.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal);

    private bool Advance(Func<RowReader, bool> step)
    {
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
    }
}
