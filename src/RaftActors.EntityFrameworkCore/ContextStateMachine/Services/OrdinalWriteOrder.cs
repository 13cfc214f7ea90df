using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>
/// The order of writes that do not depend on each other: by table, kind of change, type and key. It decides rowids, defaults and which
/// constraint fails first. EF Core's own compares keys that are strings in the node's culture.
/// </summary>
internal sealed class OrdinalWriteOrder : IComparer<IReadOnlyModificationCommand>
{
    public int Compare(IReadOnlyModificationCommand? x, IReadOnlyModificationCommand? y)
    {
        if (x is null || y is null)
        {
            return (x is not null).CompareTo(y is not null);
        }

        int order = string.CompareOrdinal(x.TableName, y.TableName);
        order = order != 0 ? order : (int)x.EntityState - (int)y.EntityState;
        order = order != 0 ? order : string.CompareOrdinal(TypeOf(x)?.Name, TypeOf(y)?.Name);
        return order != 0 ? order : KeyOf(x).Zip(KeyOf(y), CompareValues).FirstOrDefault(static part => part != 0);
    }

    private static IEntityType? TypeOf(IReadOnlyModificationCommand write) => write.Entries is [var entry, ..] ? entry.EntityType : null;

    // The rows of HasData have no entries.
    private static IEnumerable<object?> KeyOf(IReadOnlyModificationCommand command) => command.Entries is [var entry, ..]
        ? entry.EntityType.FindPrimaryKey()!.Properties.Select(entry.GetCurrentProviderValue)
        : (command.Table?.PrimaryKey?.Columns ?? [])
            .Select(column => command.ColumnModifications.FirstOrDefault(change => change.ColumnName == column.Name)?.Value);

    private static int CompareValues(object? x, object? y) => (x, y) switch
    {
        (string a, string b) => string.CompareOrdinal(a, b),
        (byte[] a, byte[] b) => a.AsSpan().SequenceCompareTo(b),
        (IComparable a, not null) when x.GetType() == y.GetType() => a.CompareTo(y),
        _ => (x is not null).CompareTo(y is not null),
    };
}
