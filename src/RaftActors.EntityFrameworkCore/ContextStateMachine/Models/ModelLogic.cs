using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// The parts of a model that no migration records, such as query filters and value converters. Each build leaves its own in a file beside
/// the member's database, so that the build of the next version can compare. The texts are a stored format.
/// </summary>
internal sealed class ModelLogic
{
    /// <summary>
    /// The annotation by which an entity type or a property declares that it acts as in a version, although it is written differently.
    /// That of an entity type does not cover its properties.
    /// </summary>
    public const string Exemption = "RaftActors:SameAsVersion";

    private readonly SortedDictionary<string, string> _parts = new(StringComparer.Ordinal);
    private readonly ILookup<string, (string Subject, string Text, object? SameAs)> _declared;
    private readonly IModel _model;

    public ModelLogic(DbContext context)
    {
        _model = context.GetService<IDesignTimeModel>().Model;
        _declared = _model.GetEntityTypes().SelectMany(PartsOf).ToLookup(static part => part.Subject);
        foreach (string subject in _declared.Select(static parts => parts.Key))
        {
            _parts[subject] = string.Join("; ", _declared[subject].Select(static p => p.Text).Except([""]).Order(StringComparer.Ordinal));
        }
    }

    public void Save(string folder, int version)
    {
        try
        {
            if (!Load(folder, version).SequenceEqual(_parts))
            {
                File.WriteAllText(FileOf(folder, version), JsonSerializer.Serialize(_parts));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A member must start on a full disk too. Its next start writes the file.
        }
    }

    /// <summary>What differs from the last build of that version on this member; null if nothing is known to.</summary>
    public string? ChangeSince(string folder, int version) => Load(folder, version)
        .FirstOrDefault(former => _parts.GetValueOrDefault(former.Key, former.Value) != former.Value && !IsExempt(former.Key, version)).Key;

    private static string FileOf(string folder, int version) => Path.Combine(folder, $"ef-model-{version}.json");

    private static Dictionary<string, string> Load(string folder, int version)
    {
        try
        {
            string file = FileOf(folder, version);
            return File.Exists(file) ? JsonSerializer.Deserialize<Dictionary<string, string>>(File.ReadAllText(file)) ?? [] : [];
        }
        catch (JsonException)
        {
            // A crash or a full disk has cut it off.
            return [];
        }
    }

    private static IEnumerable<Expression> ConditionsOf(Expression? filter) => filter switch
    {
        null => [],
        BinaryExpression { NodeType: ExpressionType.AndAlso } both => [.. ConditionsOf(both.Left), .. ConditionsOf(both.Right)],
        _ => [filter],
    };

    private static string TextOf(object? value) =>
        value is IConvertible ? Convert.ToString(value is Enum number ? number.ToString("D") : value, CultureInfo.InvariantCulture)! : "?";

    // Types that share a table share its subjects, and none of them can exempt what another declares.
    private bool IsExempt(string subject, int version) =>
        _declared[subject].Where(part => part.Text.Length > 0 || _parts[subject].Length == 0).All(part => Equals(part.SameAs, version));

    private IEnumerable<(string Subject, string Text, object? SameAs)> PartsOf(IEntityType entity) =>
        OwnPartsOf(entity).Select(part => (part.Subject, part.Text, entity[Exemption])).Concat(
            from stored in Place.AllOf(entity)
            from part in PartsOf(stored.Property, stored.Place)
            select (part.Subject, part.Text, stored.Property[Exemption]));

    private IEnumerable<(string Subject, string Text)> OwnPartsOf(IEntityType entity)
    {
        string name = ModelFacts.NameOf(entity);
        return
        [
            .. entity.GetDeclaredQueryFilters().SelectMany(static f => ConditionsOf(f.Expression?.Body)).Select(ShapeOf).Append("")
                .Select(condition => ($"the query filter of {name}", condition)),
            .. entity.GetNavigations().Where(static n => !n.ForeignKey.IsOwnership).Concat<INavigationBase>(entity.GetSkipNavigations())
                .Where(static n => n.IsEagerLoaded).Select(static n => ModelFacts.NameOf(n.TargetEntityType)).Append("")
                .Select(target => ($"AutoInclude of {name}", target)),
            .. entity.GetDeclaredForeignKeys().Select(static key => ($"OnDelete of {ModelFacts.NameOf(key)}", $"{key.DeleteBehavior}")),
        ];
    }

    private IEnumerable<(string Subject, string Text)> PartsOf(IReadOnlyProperty property, Place place)
    {
        if (FormerFacets.HasDefault(property))
        {
            yield return ($"the sentinel of {place}", TextOf(property.Sentinel));
        }

        // The expressions of EF Core's own converters may change with its version.
        ValueConverter? converter = property.GetTypeMapping().Converter;
        Type? type = converter?.GetType();
        bool isOfEf = type?.Assembly == typeof(ValueConverter).Assembly && type.Name != typeof(ValueConverter<,>).Name;
        yield return (
            $"the value converter of {place}",
            converter is null ? "" : isOfEf ? type!.Name : ShapeOf(converter.ConvertToProviderExpression));
        if (isOfEf && converter is { ModelClrType.IsEnum: true } && converter.ProviderClrType == typeof(string))
        {
            // The numbers matter too: a command in the log may have one, which must still be stored under the same name.
            foreach (object value in Enum.GetValues(converter.ModelClrType))
            {
                yield return ($"the name of the value {TextOf(value)} in {place}", $"{value}");
            }
        }
        else if (isOfEf && converter is { ModelClrType.IsEnum: true })
        {
            foreach (string name in Enum.GetNames(converter.ModelClrType))
            {
                yield return ($"the number of {name} in {place}", TextOf(Enum.Parse(converter.ModelClrType, name)));
            }
        }
    }

    /// <summary>Its operators, literals and columns in prefix order. Renaming a class, a property or a variable changes nothing.</summary>
    private string ShapeOf(Expression expression)
    {
        List<string?> words = [];
        FilterSyntax.Replace(expression, node =>
        {
            bool isOuterValue = node is MemberExpression && !FilterSyntax.NodesOf(node).OfType<ParameterExpression>().Any();
            IReadOnlyPropertyBase? member = FilterSyntax.MemberOf(node, _model);
            words.Add(node switch
            {
                _ when isOuterValue => "?",
                _ when member is IReadOnlyProperty { DeclaringType.ContainingEntityType: var owner } property =>
                    $"{ModelFacts.NameOf(owner)}.{ModelFacts.ColumnOf(owner, property)}",
                _ when member is IReadOnlyNavigationBase navigation => ModelFacts.NameOf(navigation.TargetEntityType),
                ConstantExpression constant => constant.Value is null ? "null" : TextOf(constant.Value),
                MemberExpression access => access.Member.Name,
                MethodCallExpression call => call.Method.Name,
                BinaryExpression or ConditionalExpression or { NodeType: ExpressionType.Not or ExpressionType.Negate } =>
                    $"{node.NodeType}",
                _ => null,
            });
            return isOuterValue || member is not null ? node : null;
        });
        return string.Join(' ', words.OfType<string>());
    }
}
