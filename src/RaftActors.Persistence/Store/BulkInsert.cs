using System.Numerics;
using System.Runtime.InteropServices;

namespace RaftActors.Persistence.Store;

/// <summary>Inserts many rows with few statements, because a statement costs more than a row.</summary>
/// <param name="head">The statement up to its values.</param>
/// <param name="columns">The values in each row.</param>
/// <param name="tail">The statement after its values.</param>
internal sealed class BulkInsert(string head, int columns, string tail = "")
{
    // For 1, 2, 4 and up to 128 rows, so that few statements are prepared.
    private readonly string[] _texts =
    [
        .. from power in Enumerable.Range(0, 8)
           let row = $"({string.Join(',', Enumerable.Repeat('?', columns))})"
           select $"{head} VALUES {string.Join(',', Enumerable.Repeat(row, 1 << power))} {tail}",
    ];

    /// <param name="sql">The database.</param>
    /// <param name="values">One row after the other.</param>
    public void Execute(Sql sql, List<object> values)
    {
        for (ReadOnlySpan<object> rest = CollectionsMarshal.AsSpan(values); !rest.IsEmpty;)
        {
            int power = Math.Min(BitOperations.Log2((uint)(rest.Length / columns)), _texts.Length - 1);
            sql.Execute(_texts[power], rest[..(columns << power)]);
            rest = rest[(columns << power)..];
        }
    }
}
