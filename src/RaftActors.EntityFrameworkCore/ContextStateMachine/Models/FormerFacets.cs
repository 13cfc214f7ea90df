namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// Gives a model back the defaults, nullability, delete behaviors and unique indexes of an older one. Each of these changes needs a
/// migration, so the older migration's model shows what the old build had. Other facets may have changed since it was generated.
/// </summary>
internal static class FormerFacets
{
    private static readonly string[] Defaults = [RelationalAnnotationNames.DefaultValue, RelationalAnnotationNames.DefaultValueSql];

    public static bool HasDefault(IReadOnlyProperty property) => Defaults.Any(name => property[name] is not null);

    public static void Restore(IMutableProperty property, IReadOnlyProperty former)
    {
        if (HasDefault(property) && !HasDefault(former))
        {
            Array.ForEach(Defaults, name => property.RemoveAnnotation(name));
            property.ValueGenerated = former.ValueGenerated;
        }

        // An int cannot hold the NULLs of a former int?, and an int? that is never set is NULL where a former int was 0.
        bool canRestore = !property.ClrType.IsValueType || (former.IsNullable && Nullable.GetUnderlyingType(property.ClrType) is not null);
        if (canRestore && property.IsNullable != former.IsNullable && !property.IsKey() && !property.IsForeignKey())
        {
            property.IsNullable = former.IsNullable;
        }
    }

    /// <summary>EF Core applies a delete behavior to the entities that it tracks, whatever the database would do.</summary>
    public static void RestoreDeleteBehaviors(IMutableModel model, IModel former)
    {
        ILookup<string, IForeignKey> before =
            former.GetEntityTypes().SelectMany(static type => type.GetDeclaredForeignKeys()).ToLookup(ModelFacts.NameOf);
        foreach (IMutableForeignKey key in model.GetEntityTypes().SelectMany(static type => type.GetDeclaredForeignKeys()).ToArray())
        {
            if (!key.IsOwnership && before[ModelFacts.NameOf(key)].ToArray() is [var old] && InDatabase(old) != InDatabase(key))
            {
                key.DeleteBehavior = old.DeleteBehavior;
            }
        }

        static DeleteBehavior InDatabase(IReadOnlyForeignKey key) =>
            key.DeleteBehavior is DeleteBehavior.Cascade or DeleteBehavior.SetNull or DeleteBehavior.Restrict
                ? key.DeleteBehavior
                : DeleteBehavior.NoAction;
    }

    /// <summary>EF Core orders its writes by unique indexes, and refuses to swap two values in one.</summary>
    public static void RestoreUniqueIndexes(IMutableModel model, IModel former)
    {
        IReadOnlyIndex[] before = UniqueIn(former), now = UniqueIn(model);
        foreach (IReadOnlyIndex added in now.Where(index => !before.Select(ModelFacts.NameOf).Contains(ModelFacts.NameOf(index))))
        {
            ((IMutableIndex)added).IsUnique = false;
        }

        foreach (IReadOnlyIndex dropped in before.ExceptBy(now.Select(ModelFacts.NameOf), ModelFacts.NameOf))
        {
            IReadOnlyEntityType owner = dropped.DeclaringEntityType;
            foreach (IMutableEntityType entity in model.GetEntityTypes().Where(type => type.GetTableName() == owner.GetTableName()))
            {
                IMutableProperty[] properties =
                [
                    .. from old in dropped.Properties
                       join same in entity.GetProperties() on ModelFacts.ColumnOf(owner, old) equals ModelFacts.ColumnOf(entity, same)
                       select same,
                ];
                if (properties.Length == dropped.Properties.Count)
                {
                    IMutableIndex index = entity.AddIndex(properties, ModelFacts.NameOf(dropped));
                    index.IsUnique = true;
                    index.SetFilter(dropped.GetFilter());
                    break;
                }
            }
        }

        static IReadOnlyIndex[] UniqueIn(IReadOnlyModel model) =>
            [.. model.GetEntityTypes().SelectMany(static type => type.GetDeclaredIndexes()).Where(static index => index.IsUnique)];
    }
}
