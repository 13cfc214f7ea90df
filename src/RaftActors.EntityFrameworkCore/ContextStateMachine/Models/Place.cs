namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>Where a property is stored. Unlike the names in a model, this changes only with a migration or with the stored JSON.</summary>
/// <param name="Table">The table.</param>
/// <param name="Column">The column.</param>
/// <param name="JsonPath">Empty unless the property is a part of a JSON column.</param>
internal readonly record struct Place(string Table, string Column, string JsonPath)
{
    public static IEnumerable<(IReadOnlyProperty Property, Place Place)> AllOf(IReadOnlyModel model) =>
        model.GetEntityTypes().SelectMany(AllOf);

    /// <summary>With those of its complex properties.</summary>
    public static IEnumerable<(IReadOnlyProperty Property, Place Place)> AllOf(IReadOnlyEntityType entity) =>
        entity.GetTableName() is not { } name ? [] : entity.GetMappingFragments(StoreObjectType.Table).Select(static f => f.StoreObject)
            .Prepend(StoreObjectIdentifier.Table(name, entity.GetSchema())).SelectMany(table => AllOf(entity, table));

    public override string ToString() => $"{Table}.{Column}{JsonPath}";

    private static IEnumerable<(IReadOnlyProperty Property, Place Place)> AllOf(IReadOnlyTypeBase type, StoreObjectIdentifier table)
    {
        foreach (IReadOnlyProperty property in type.GetProperties())
        {
            if (type.IsMappedToJson() && property.GetJsonPropertyName() is { } name)
            {
                yield return (property, new(table.Name, type.GetContainerColumnName()!, $"{PathOf(type)}.{name}"));
            }
            else if (!type.IsMappedToJson() && property.GetColumnName(table) is { } column)
            {
                yield return (property, new(table.Name, column, ""));
            }
        }

        foreach ((IReadOnlyProperty, Place) inner in type.GetComplexProperties().SelectMany(part => AllOf(part.ComplexType, table)))
        {
            yield return inner;
        }
    }

    public static string PathOf(IReadOnlyTypeBase type) => type switch
    {
        IReadOnlyComplexType { ComplexProperty: var part } when part.DeclaringType.IsMappedToJson() =>
            $"{PathOf(part.DeclaringType)}.{part.GetJsonPropertyName()}",
        IReadOnlyEntityType entity when entity.FindOwnership()?.PrincipalEntityType is { } owner && owner.IsMappedToJson() =>
            $"{PathOf(owner)}.{entity.GetJsonPropertyName()}",
        _ => "",
    };
}
