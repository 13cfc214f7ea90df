using System.Globalization;
using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>What the migrations after an older schema do to its tables and columns.</summary>
internal sealed class LaterMigrations(IEnumerable<MigrationOperation> operations)
{
    private readonly MigrationOperation[] _backwards = [.. operations.Reverse()];

    /// <summary>The place before it was renamed.</summary>
    public Place Former(Place place) => _backwards.Aggregate(place, Before);

    /// <summary>The value that existing rows get for a new property of the latest model. False if SQL computes it, or may.</summary>
    public bool TryGetInitialValue(IReadOnlyProperty property, out object? value)
    {
        value = null;
        Place place = Place.AllOf(property.DeclaringType.Model).FirstOrDefault(stored => stored.Property == property).Place;
        if (place.JsonPath is not "")
        {
            return false;
        }

        foreach (MigrationOperation operation in _backwards)
        {
            switch (operation)
            {
                case SqlOperation sql when sql.Sql.Contains(place.Column, StringComparison.OrdinalIgnoreCase):
                case AlterColumnOperation { IsNullable: false, OldColumn.IsNullable: true } filled when IsAt(filled, place):
                    return false;
                case AddColumnOperation added when IsAt(added, place):
                    return (added.DefaultValueSql ?? added.ComputedColumnSql) is null
                        && (added.DefaultValue is { } stored ? TryRead(property, stored, out value) : property.IsNullable);
            }

            place = Before(place, operation);
        }

        return false;
    }

    private static bool IsAt(ColumnOperation column, Place place) => column.Table == place.Table && column.Name == place.Column;

    private static bool TryRead(IReadOnlyProperty property, object stored, out object? value)
    {
        try
        {
            value = FromStored(property, stored);
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A generated migration gives a new text column the default '', which the application's converter may not accept.
            value = null;
            return false;
        }
    }

    private static object? FromStored(IReadOnlyProperty property, object stored) => property.GetTypeMapping().Converter is { } converter
        ? converter.ConvertFromProvider(stored)
        : Convert.ChangeType(stored, Nullable.GetUnderlyingType(property.ClrType) ?? property.ClrType, CultureInfo.InvariantCulture);

    private static Place Before(Place at, MigrationOperation operation) => operation switch
    {
        RenameTableOperation table when table.NewName == at.Table => at with { Table = table.Name },
        RenameColumnOperation column when column.Table == at.Table && column.NewName == at.Column => at with { Column = column.Name },
        _ => at,
    };
}
