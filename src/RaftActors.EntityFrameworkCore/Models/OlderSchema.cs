using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace RaftActors.EntityFrameworkCore.Models;

/// <summary>
/// The schema after a migration that is not the last. A new build runs on it until its deployment is finalized, and in a replay, and must
/// then read and write what the old build did. Its model gets the former names, and loses what later migrations add.
/// </summary>
internal sealed class OlderSchema
{
    private static readonly string[] Defaults =
        [RelationalAnnotationNames.DefaultValue, RelationalAnnotationNames.DefaultValueSql, RelationalAnnotationNames.ComputedColumnSql];

    private readonly Dictionary<Place, IReadOnlyProperty> _stored = [];
    private readonly HashSet<string> _tables;
    private readonly MigrationOperation[] _renamesBackwards;

    /// <param name="version">The highest version that has it.</param>
    /// <param name="model">The migration's target model.</param>
    /// <param name="later">What the later migrations do.</param>
    public OlderSchema(int version, IModel model, IEnumerable<MigrationOperation> later)
    {
        Version = version;
        _renamesBackwards = [.. later.Where(static operation => operation is RenameTableOperation or RenameColumnOperation).Reverse()];
        foreach ((IReadOnlyProperty property, Place place) in Place.AllOf(model))
        {
            _stored.TryAdd(place, property);
        }

        _tables = new(_stored.Keys.Select(static place => place.Table), StringComparer.Ordinal);
    }

    public int Version { get; }

    public void Restrict(IMutableModel model)
    {
        RestoreNames(model);
        HashSet<IReadOnlyProperty> added = [.. Place.AllOf(model).Select(static stored => stored.Property)];
        foreach ((IReadOnlyProperty property, Place place) in Place.AllOf(model).ToArray())
        {
            if (_stored.TryGetValue(place, out IReadOnlyProperty? former))
            {
                added.Remove(property);
                RestoreFacets((IMutableProperty)property, former);
            }
        }

        ModelRemoval.Remove(model, [.. model.GetEntityTypes().Where(entity => IsAdded(entity, added))], added);
    }

    /// <summary>Null if the context's model would store what the build of that version has stored.</summary>
    public string? WhyUnfit(Func<OlderSchema, DbContext> create)
    {
        (IReadOnlyProperty Property, Place Place)[] mapped;
        try
        {
            using DbContext context = create(this);
            mapped = [.. Place.AllOf(context.Model)];
        }
        catch (InvalidOperationException e)
        {
            return $"its model is invalid without the newer properties ({e.Message})";
        }

        foreach ((IReadOnlyProperty property, Place place) in mapped)
        {
            string? why = !_stored.TryGetValue(place, out IReadOnlyProperty? former) ? $"that has no {place}"
                : place.JsonPath.Length == 0 && former.GetColumnType() != property.GetColumnType() ? $"{place} has another type there"
                : HasDefault(former) && !HasDefault(property) && !property.IsKey() ? $"{place} has a default there"
                : null;
            if (why is not null)
            {
                return why;
            }
        }

        return _stored.Keys.Except(mapped.Select(static m => m.Place))
            .Where(place => mapped.Any(m => m.Place.Table == place.Table))
            .Where(place => place.JsonPath.Length > 0 || !(_stored[place].IsColumnNullable() || HasDefault(_stored[place])))
            .Select(static place => $"its model no longer writes {place}").FirstOrDefault();
    }

    private static bool HasDefault(IReadOnlyProperty property) => Defaults.Any(name => property[name] is not null);

    private static void RestoreFacets(IMutableProperty property, IReadOnlyProperty former)
    {
        if (HasDefault(property) && !HasDefault(former))
        {
            Array.ForEach(Defaults, name => property.RemoveAnnotation(name));
            property.ValueGenerated = former.ValueGenerated;
        }

        if (former.IsNullable && !property.IsKey() && !property.ClrType.IsValueType)
        {
            property.IsNullable = true;
        }
    }

    private void RestoreNames(IMutableModel model)
    {
        // Default names follow each other, so all are read before the first is changed.
        (IMutableEntityType Entity, string? Table)[] tables = [.. model.GetEntityTypes().Select(static e => (e, e.GetTableName()))];
        foreach ((IReadOnlyProperty property, Place place) in Place.AllOf(model).ToArray())
        {
            if (place.JsonPath.Length == 0 && Former(place).Column is var column && column != place.Column)
            {
                ((IMutableProperty)property).SetColumnName(column);
            }
        }

        foreach ((IMutableEntityType entity, string? table) in tables)
        {
            if (table is not null && !entity.IsMappedToJson() && Former(new(table, "", "")).Table is var former && former != table)
            {
                entity.SetTableName(former);
            }
        }
    }

    private Place Former(Place place) => _renamesBackwards.Aggregate(place, static (at, operation) => operation switch
    {
        RenameTableOperation table when table.NewName == at.Table => at with { Table = table.Name },
        RenameColumnOperation column when column.Table == at.Table && column.NewName == at.Column => at with { Column = column.Name },
        _ => at,
    });

    private bool IsAdded(IReadOnlyEntityType entity, HashSet<IReadOnlyProperty> added) =>
        (entity.GetTableName() is { } table && !_tables.Contains(table))
        || (entity.BaseType is { } parent
            && (IsAdded(parent, added) || (entity.FindDiscriminatorProperty() is { } discriminator && added.Contains(discriminator))))
        || (entity.FindOwnership()?.PrincipalEntityType is { } owner
            && (IsAdded(owner, added) || (owner.GetTableName() == entity.GetTableName() && !HasOlderPart(entity, added))));

    private static bool HasOlderPart(IReadOnlyEntityType owned, HashSet<IReadOnlyProperty> added) =>
        Place.AllOf(owned).Any(stored => !stored.Property.IsPrimaryKey() && !added.Contains(stored.Property))
        || owned.GetReferencingForeignKeys().Any(key => key.IsOwnership && HasOlderPart(key.DeclaringEntityType, added));
}
