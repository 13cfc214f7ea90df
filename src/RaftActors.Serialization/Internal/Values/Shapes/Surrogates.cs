using System.Collections;
using System.Dynamic;
using Newtonsoft.Json.Linq;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>The framework types that have a <see cref="SurrogateShape{T, TStored}"/>.</summary>
internal static class Surrogates
{
    // Json.NET's tree holds dates, decimals and other .NET values, which its text would turn into strings and doubles.
    private static readonly Dictionary<Type, Shape> Shapes = new Shape[]
    {
        new SurrogateShape<JObject, (string Name, JToken Value)[]>(
            v => [.. v.Properties().Select(p => (p.Name, p.Value))], s => new JObject(s.Select(p => new JProperty(p.Name, p.Value)))),
        new SurrogateShape<JArray, JToken[]>(v => [.. v], s => new JArray(s.AsEnumerable())),
        new SurrogateShape<JValue, object?>(ContentOf, s => new JValue(s)),
        new AbstractShape(typeof(JToken)),
        new SurrogateShape<ArrayList, object?[]>(v => v.ToArray(), s => new ArrayList(s)),
        new SurrogateShape<ExpandoObject, KeyValuePair<string, object?>[]>(v => [.. v], ToExpando),
    }.ToDictionary(s => s.Type);

    public static IEnumerable<Type> Types => Shapes.Keys;

    public static Shape? Find(Type type)
    {
        // LINQ's own class for a group is not public.
        Type? group = !ApplicationTypes.IsFramework(type.Assembly) ? null
            : Array.Find([type, .. type.GetInterfaces()], t => ShapeAnalysis.Definition(t) == typeof(IGrouping<,>));
        return group is null
            ? Shapes.GetValueOrDefault(type)
            : (Shape)typeof(Surrogates).GetMethod(nameof(OfGroup))!.MakeGenericMethod(group.GenericTypeArguments).Invoke(null, null)!;
    }

    public static Shape OfGroup<TKey, TItem>() => new SurrogateShape<IGrouping<TKey, TItem>, (TKey Key, TItem[] Items)>(
        group => (group.Key, [.. group]), stored => stored.Items.GroupBy(_ => stored.Key, SameGroup<TKey>()).Single());

    // A key's own Equals may need fields that have not been read yet.
    private static EqualityComparer<TKey> SameGroup<TKey>() => EqualityComparer<TKey>.Create((_, _) => true, _ => 0);

    // A null string is written as JSON's null.
    private static object? ContentOf(JValue value) => value.Type == JTokenType.String || new JValue(value.Value).Type == value.Type
        ? value.Value
        : throw new NotSupportedException($"a JSON token of the type {value.Type} is not data.");

    private static ExpandoObject ToExpando(KeyValuePair<string, object?>[] members)
    {
        ExpandoObject expando = new();
        Array.ForEach(members, ((IDictionary<string, object?>)expando).Add);
        return expando;
    }
}
