using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// The schema after a migration that is not the last. A new build runs on it until its deployment is finalized, and in a replay, and must
/// then read and write what the old build did. Its model gets the former names, and loses what later migrations add. Whatever
/// difference from the migration's own model remains after that is refused.
/// </summary>
internal sealed class OlderSchema
{
    private const string ReducedMark = "RaftActors:Reduced";
    private const int MaxNamedDifferences = 5;

    private readonly ILookup<Place, IReadOnlyProperty> _stored;
    private readonly HashSet<string> _tables;
    private readonly IModel _model;
    private readonly IModel _latest;
    private readonly LaterMigrations _later;

    /// <param name="version">The highest version that has it.</param>
    /// <param name="model">The migration's target model.</param>
    /// <param name="latest">The model of this build.</param>
    /// <param name="later">What the later migrations do.</param>
    public OlderSchema(int version, IModel model, IModel latest, IEnumerable<MigrationOperation> later)
    {
        (Version, _model, _latest, _later) = (version, model, latest, new(later));
        _stored = Place.AllOf(model).ToLookup(static stored => stored.Place, static stored => stored.Property);
        _tables = new(_stored.Select(static column => column.Key.Table), StringComparer.Ordinal);
    }

    public int Version { get; }

    public static bool IsReduced(IModel model) => model[ReducedMark] is not null;

    public void Restrict(IMutableModel model)
    {
        FilterReduction filters = new(model, _latest, _later);
        AssignUniqueNames(model);
        RestoreNames(model);
        HashSet<IReadOnlyProperty> added = [.. Place.AllOf(model).Select(static stored => stored.Property)];
        foreach ((IReadOnlyProperty property, Place place) in Place.AllOf(model).ToArray())
        {
            // Several types may share a column.
            if (_stored[place].MaxBy(old => old.DeclaringType.ShortName() == property.DeclaringType.ShortName()) is { } former)
            {
                added.Remove(property);
                FormerFacets.Restore((IMutableProperty)property, former);
            }
        }

        // A hierarchy with a table for each type has a discriminator only until the model is finalized. That is no new column.
        added.ExceptWith(model.GetEntityTypes().Where(HasOwnTable).Select(static type => type.FindDiscriminatorProperty()!));
        ModelRemoval.Remove(model, [.. model.GetEntityTypes().Where(entity => IsAdded(entity, added))], added);
        FormerFacets.RestoreDeleteBehaviors(model, _model);
        FormerFacets.RestoreUniqueIndexes(model, _model);
        filters.ReduceAll();
        model.SetAnnotation(ReducedMark, true);
    }

    /// <summary>Null if the context's model would store what the build of that version has stored.</summary>
    public string? WhyUnfit(Func<OlderSchema, DbContext> create)
    {
        try
        {
            using DbContext context = create(this);
            if (!IsReduced(context.Model))
            {
                return "its model cannot be reduced, because it is compiled, or IModelCustomizer or IModelCacheKeyFactory is replaced";
            }

            IModel reduced = context.GetService<IDesignTimeModel>().Model;
            if (new FilterReduction(reduced, _latest, _later).FindUnreduced() is { } filtered)
            {
                return $"a convention gives {filtered.DisplayName()} a query filter on something that this schema lacks";
            }

            ModelFacts facts = new(reduced);
            return string.Join("; ", facts.DifferencesFrom(new(_model)).Take(MaxNamedDifferences)) is not "" and var all ? all : null;
        }
        catch (Exception e) when (e is InvalidOperationException or FormatException or InvalidCastException)
        {
            // No derived context can make up for a constructor.
            return $"its model cannot be reduced to that ({e.Message})" + (e.Message.Contains("constructor", StringComparison.Ordinal)
                ? ". Keep a constructor without the new properties, which may be private. The following is only for other differences"
                : "");
        }
    }

    /// <summary>Properties with one name in the types of a table get their own columns only when a model is finalized.</summary>
    private void AssignUniqueNames(IMutableModel model)
    {
        foreach (IMutableProperty property in model.GetEntityTypes().Where(static t => t.BaseType is not null && !HasOwnTable(t))
            .SelectMany(static t => t.GetDeclaredProperties()).Where(static p => p[RelationalAnnotationNames.ColumnName] is null))
        {
            if (_latest.FindEntityType(property.DeclaringType.Name) is { } type && type.FindProperty(property.Name) is { } final
                && ModelFacts.ColumnOf(type, final) is var column && column != final.GetColumnName())
            {
                property.SetColumnName(column);
            }
        }
    }

    private void RestoreNames(IMutableModel model)
    {
        // Default names follow each other, so all are read before the first is changed.
        (IMutableEntityType Entity, string? Table)[] tables = [.. model.GetEntityTypes().Select(static e => (e, e.GetTableName()))];
        foreach ((IReadOnlyProperty property, Place place) in Place.AllOf(model).ToArray())
        {
            string column = _later.Former(place).Column;
            if (column != place.Column && place.JsonPath.Length == 0)
            {
                ((IMutableProperty)property).SetColumnName(column);
            }
            else if (column != place.Column)
            {
                ((IMutableTypeBase)JsonRootOf(property.DeclaringType)).SetContainerColumnName(column);
            }
        }

        foreach ((IMutableEntityType entity, string? table) in tables)
        {
            if (table is not null && !entity.IsMappedToJson() && _later.Former(new(table, "", "")).Table is var old && old != table)
            {
                entity.SetTableName(old);
            }
        }
    }

    private bool IsAdded(IReadOnlyEntityType entity, HashSet<IReadOnlyProperty> added) =>
        HasOnlyNewTables(entity)
        || (entity.BaseType is { } parent
            && (IsAdded(parent, added) || (entity.FindDiscriminatorProperty() is { } discriminator && added.Contains(discriminator))))
        || (entity.FindOwnership()?.PrincipalEntityType is { } owner
            && (IsAdded(owner, added) || (owner.GetTableName() == entity.GetTableName() && !HasOlderPart(entity, added))));

    // An abstract type has no table if each of its concrete types has one.
    private bool HasOnlyNewTables(IReadOnlyEntityType entity) => entity.GetTableName() is { } table
        ? !_tables.Contains(table)
        : entity.GetDirectlyDerivedTypes().ToArray() is [_, ..] derived && derived.All(HasOnlyNewTables);

    private static IReadOnlyTypeBase JsonRootOf(IReadOnlyTypeBase type) => Place.PathOf(type).Length == 0 ? type : JsonRootOf(
        (type as IReadOnlyComplexType)?.ComplexProperty.DeclaringType ?? type.ContainingEntityType.FindOwnership()!.PrincipalEntityType);

    private static bool HasOwnTable(IReadOnlyEntityType entity) => entity.GetTableName() != entity.GetRootType().GetTableName();

    private static bool HasOlderPart(IReadOnlyEntityType owned, HashSet<IReadOnlyProperty> added) =>
        Place.AllOf(owned).Any(stored => !stored.Property.IsPrimaryKey() && !added.Contains(stored.Property))
        || owned.GetReferencingForeignKeys().Any(key => key.IsOwnership && HasOlderPart(key.DeclaringEntityType, added));
}
