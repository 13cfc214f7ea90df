using System.Globalization;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// What a model makes EF Core read and write, as far as a migration records it, in terms of tables and columns. What only shapes the schema
/// is left out, because the database has its own: lengths, collations, checks, plain indexes, seed data and the values of defaults.
/// </summary>
internal sealed class ModelFacts
{
    // These only shape the schema, or are described by a fact of their own. All other annotations of the provider must be equal.
    private static readonly HashSet<string> KnownAnnotations =
    [
        "CheckConstraints", "Collation", "ColumnName", "ColumnOrder", "ColumnType", "Comment", "ComputedColumnSql", "ContainerColumnName",
        "ContainerColumnType", "DefaultConstraintName", "DefaultValue", "DefaultValueSql", "IsFixedLength", "IsStored",
        "IsTableExcludedFromMigrations", "JsonPropertyName", "MappingFragments", "MappingStrategy", "RelationalOverrides", "Schema",
        "TableName", "ViewDefinitionSql", "ViewSchema", "Autoincrement", "ValueGenerationStrategy",
    ];

    // What holds for each column, key and relationship. Both models must have the same subjects, with the same facts.
    private readonly Dictionary<string, HashSet<string>> _facts = [];

    // Subjects that a newer model may add, because only new code uses them: derived types and views.
    private readonly HashSet<string> _mayBeNew = [];

    // What EF Core processes in the order of its names in C#. The items that both models have must be in the same order.
    private readonly Dictionary<string, string[]> _orders = [];

    public ModelFacts(IModel model)
    {
        foreach ((IReadOnlyProperty property, Place place) in Place.AllOf(model))
        {
            Add($"{place}", FactsOf(property, place));
        }

        foreach (IEntityType entity in model.GetEntityTypes())
        {
            if (entity.GetTableName() is not null)
            {
                AddTable(entity);
                AddParts(entity);
            }
            else if ((entity.GetViewName() ?? entity.GetSqlQuery()) is { } source)
            {
                Add($"the view {source}", entity.GetProperties().Select(static p => $"has the column {p.GetColumnName()}"), mayBeNew: true);
            }

            AddConstraints(entity);
        }
    }

    public static string NameOf(IReadOnlyForeignKey key) =>
        $"the relationship from {NameOf(key.DeclaringEntityType, key.Properties)} to "
        + NameOf(key.PrincipalEntityType, key.PrincipalKey.Properties);

    public static string NameOf(IReadOnlyIndex index) =>
        $"the unique index on {NameOf(index.DeclaringEntityType, index.Properties)} {index.GetFilter()}".TrimEnd();

    /// <summary>Where the type is stored, which stays the same when its class is renamed.</summary>
    public static string NameOf(IReadOnlyEntityType entity) => entity.IsMappedToJson()
        ? $"{entity.GetTableName()}.{entity.GetContainerColumnName()}{Place.PathOf(entity)}"
        : entity.GetTableName() ?? entity.GetViewName() ?? entity.ShortName();

    public static string ColumnOf(IReadOnlyEntityType entity, IReadOnlyProperty property) =>
        Place.AllOf(entity).FirstOrDefault(stored => stored.Property == property).Place.Column ?? property.Name;

    /// <summary>Each difference, as a part of a sentence.</summary>
    public IEnumerable<string> DifferencesFrom(ModelFacts former)
    {
        foreach ((string subject, HashSet<string> before) in former._facts)
        {
            if (!_facts.TryGetValue(subject, out HashSet<string>? now))
            {
                yield return $"its model no longer has {subject}";
            }
            else if (!now.SetEquals(before))
            {
                yield return $"{subject} " + string.Join(
                    " and ", before.Except(now).Select(f => $"{f} only there").Concat(now.Except(before).Select(f => $"now {f}")));
            }
        }

        foreach (string subject in _facts.Keys.Except(former._facts.Keys).Except(_mayBeNew))
        {
            yield return $"that schema lacks {subject}";
        }

        foreach ((string subject, string[] before) in former._orders)
        {
            if (_orders.TryGetValue(subject, out string[]? now) && !now.Intersect(before).SequenceEqual(before.Intersect(now)))
            {
                yield return $"new names have changed the alphabetical order of {subject}, in which EF Core writes them";
            }
        }
    }

    private static string NameOf(IReadOnlyEntityType entity, IEnumerable<IReadOnlyProperty> properties) =>
        entity.IsMappedToJson() ? NameOf(entity) : $"{NameOf(entity)}({string.Join(", ", properties.Select(p => ColumnOf(entity, p)))})";

    private static IEnumerable<string?> FactsOf(IReadOnlyProperty property, Place place) =>
    [
        $"is stored as {StoredTypeOf(property).Name}{(place.JsonPath.Length == 0 ? $" in {ColumnTypeOf(property)}" : "")}",
        property.IsNullable ? "is optional" : "is required",
        property.IsConcurrencyToken ? "is a concurrency token" : null,
        property.ValueGenerated == ValueGenerated.Never ? null : $"is generated {property.ValueGenerated}",
        property.GetComputedColumnSql() is null ? null : "is computed",

        // EF Core leaves a Boolean out of an INSERT if it equals the model's default, and other values if they equal their type's.
        property[RelationalAnnotationNames.DefaultValue] is true && StoredTypeOf(property) == typeof(bool) ? "has the default true"
            : FormerFacets.HasDefault(property) ? "has a default" : null,
        .. AnnotationsOf(property),
    ];

    private static string ColumnTypeOf(IReadOnlyProperty property) => property.GetColumnType()!.Split('(')[0].ToUpperInvariant();

    // SQLite stores all integers alike.
    private static Type StoredTypeOf(IReadOnlyProperty property)
    {
        Type type = property.GetTypeMapping().Converter?.ProviderClrType ?? property.ClrType;
        type = Nullable.GetUnderlyingType(type) ?? type;
        return Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64 ? typeof(long) : type;
    }

    private static IEnumerable<string> AnnotationsOf(IReadOnlyAnnotatable item) => item.GetAnnotations()
        .Where(static a => a.Value is not null && a.Name.Split(':') is ["Relational" or "Sqlite", var n] && !KnownAnnotations.Contains(n))
        .Select(static annotation => $"has {annotation.Name} = {annotation.Value}");

    private static string? DiscriminatorOf(IEntityType entity) =>
        entity.FindDiscriminatorProperty() is { } property && entity["DiscriminatorValue"] is { } value
            ? Convert.ToString(property.GetTypeMapping().Converter?.ConvertToProvider(value) ?? value, CultureInfo.InvariantCulture)
            : null;

    // Such values are numbered within their command, across all tables.
    private static bool IsGeneratedByEf(IReadOnlyProperty property) =>
        property.ValueGenerated == ValueGenerated.OnAdd && !FormerFacets.HasDefault(property) && StoredTypeOf(property) != typeof(long);

    private void Add(string subject, IEnumerable<string?> facts, bool mayBeNew = false)
    {
        _facts[subject] = [.. _facts.GetValueOrDefault(subject, []), .. facts.OfType<string>()];
        if (mayBeNew)
        {
            _mayBeNew.Add(subject);
        }
    }

    private void AddOrder(string subject, IEnumerable<string?> items) =>
        _orders[subject] = [.. _orders.GetValueOrDefault(subject, []), .. items.OfType<string>()];

    private void AddTable(IEntityType entity)
    {
        string table = NameOf(entity);
        string? kind = DiscriminatorOf(entity);
        Add($"the table {entity.GetTableName()}", AnnotationsOf(entity));
        if (kind is not null)
        {
            Add($"the type '{kind}' in {table}", Place.AllOf(entity).Select(static stored => $"has {stored.Place}"), mayBeNew: true);
            AddOrder($"the types in {table}", [kind]);
        }

        string type = kind is null ? table : $"'{kind}' in {table}";
        AddOrder(
            $"the generated values of {type}", Place.AllOf(entity).Where(s => IsGeneratedByEf(s.Property)).Select(s => $"{s.Place}"));
        AddOrder(
            $"the navigations of {type}",
            from navigation in entity.GetNavigations()
            let target = navigation.TargetEntityType
            where entity.IsMappedToJson() || target.GetProperties().Any(IsGeneratedByEf)
                || (!navigation.ForeignKey.IsOwnership && entity.GetNavigations().Count(other => other.TargetEntityType == target) > 1)
            select $"{NameOf(navigation.ForeignKey)} {navigation.IsOnDependent}");
    }

    private void AddParts(ITypeBase type)
    {
        if (type.IsMappedToJson())
        {
            AddOrder(
                $"the JSON properties of {type.ContainingEntityType.GetTableName()}.{type.GetContainerColumnName()}{Place.PathOf(type)}",
                type.GetProperties().Select(static property => property.GetJsonPropertyName())
                    .Concat(type.GetComplexProperties().Select(static part => part.GetJsonPropertyName())));
        }

        foreach (IComplexProperty part in type.GetComplexProperties())
        {
            foreach ((_, Place place) in Place.AllOf(type.ContainingEntityType).Where(s => s.Property.DeclaringType == part.ComplexType))
            {
                Add($"{place}", [part.IsCollection ? "is in a collection" : part.IsNullable ? "is in an optional object" : null]);
            }

            AddParts(part.ComplexType);
        }
    }

    private void AddConstraints(IEntityType entity)
    {
        bool isView = entity.GetTableName() is null && !entity.GetDirectlyDerivedTypes().Any();
        foreach (IKey key in entity.GetDeclaredKeys())
        {
            Add($"the key {NameOf(entity, key.Properties)}", [key.IsPrimaryKey() ? "is the primary key" : null], mayBeNew: isView);
        }

        foreach (IIndex index in entity.GetDeclaredIndexes().Where(static index => index.IsUnique))
        {
            Add(NameOf(index), [], mayBeNew: isView);
        }

        foreach (IForeignKey key in entity.GetDeclaredForeignKeys())
        {
            string?[] facts =
            [
                key.IsOwnership ? "is an ownership" : $"has OnDelete({key.DeleteBehavior})",
                key.IsOwnership || key.IsRequired ? "is required" : "is optional",
                key.IsUnique ? "is one-to-one" : "is one-to-many",
            ];
            Add(NameOf(key), facts, mayBeNew: isView);
            if (key is { IsOwnership: true, IsUnique: true, IsRequiredDependent: false })
            {
                foreach ((_, Place place) in Place.AllOf(entity).Where(static stored => !stored.Property.IsKey()))
                {
                    Add($"{place}", ["is in an optional object"]);
                }
            }
        }
    }
}
