using System.Collections;
using System.Collections.Concurrent;
using System.Data;
using System.Reflection;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>The framework's types that hold an application's data, and whose public members show that data.</summary>
internal static class Containers
{
    private const int SampledItems = 16;

    private static readonly ConcurrentDictionary<Type, (Type? Base, Func<object, object?>? Read)> Known = new();

    /// <summary>Whether the type is a container, or derives from one.</summary>
    public static bool Include(Type type) => Find(type).Base is not null;

    /// <summary>It holds one object, which reading its <c>Value</c> may create.</summary>
    public static bool IsWrapper(Type type) => type.Name is "Lazy`1" or "IOptions`1";

    public static Type[] ItemTypesOf(Type type) => type.IsArray ? [type.GetElementType()!] : Find(type).Base!.GenericTypeArguments;

    /// <summary>The content as a collection, a text or a single object; null if the value is no container.</summary>
    public static object? ContentOf(object? value) => value is null ? null : Find(value.GetType()).Read?.Invoke(value);

    /// <summary>The value and, if it is a collection, its first items. Those show whether it holds shared objects or delegates.</summary>
    public static object?[] WithFirstItems(object? value) => value is IEnumerable items && Include(items.GetType())
        ? [value, .. Inspection.Attempt(() => ValuesIn(items).Take(SampledItems).ToArray()) ?? []]
        : [value];

    public static IEnumerable<Delegate> DelegatesIn(object? value) => WithFirstItems(value).OfType<Delegate>()
        .SelectMany(static all => all.GetInvocationList()).Where(static one => one.Method.DeclaringType is not null);

    private static IEnumerable<object?> ValuesIn(IEnumerable items) => items is IDictionary map ? ValuesOf(map) : items.Cast<object?>();

    // The Values of a concurrent dictionary would lock and copy all of it.
    private static IEnumerable<object?> ValuesOf(IDictionary map)
    {
        foreach (DictionaryEntry entry in map)
        {
            yield return entry.Value;
        }
    }

    private static (Type? Base, Func<object, object?>? Read) Find(Type type) => Known.GetOrAdd(
        type, static type => ReachableCode.WithBases(type).Select(static t => (t, Read: ReaderOf(t))).FirstOrDefault(t => t.Read != null));

    // By name, so that no assembly is referenced or loaded for this.
    private static Func<object, object?>? ReaderOf(Type type) => $"{type.Namespace}.{type.Name}" switch
    {
        "System.Text.StringBuilder" or "System.Text.Json.Nodes.JsonNode" or "System.Xml.Linq.XNode" or "Newtonsoft.Json.Linq.JToken" =>
            static value => value.ToString(),
        "System.IO.MemoryStream" or "System.Memory`1" or "System.ReadOnlyMemory`1" or "System.ArraySegment`1" =>
            value => type.GetMethod("ToArray")!.Invoke(value, null),
        "System.Collections.Generic.PriorityQueue`2" => type.GetProperty("UnorderedItems")!.GetValue,
        "System.Collections.Generic.KeyValuePair`2" =>
            value => (type.GetProperty("Key")!.GetValue(value), type.GetProperty("Value")!.GetValue(value)),
        "System.Collections.Immutable.ImmutableArray`1" => value => type.GetProperty("IsDefault")!.GetValue(value) is true ? null : value,
        "System.Runtime.CompilerServices.StrongBox`1" => type.GetField("Value")!.GetValue,
        "System.Data.DataTable" => static value => Array.ConvertAll(((DataTable)value).Select(), static row => row.ItemArray),
        "Microsoft.Extensions.Caching.Memory.MemoryCache" when type.GetProperty("Keys") is { } keys => value => EntriesOf(value, keys),
        var name when type.IsArray
            || (type.IsAssignableTo(typeof(IEnumerable)) && name.StartsWith("System.Collections.", StringComparison.Ordinal)) =>
            static value => value,
        _ => null,
    };

    private static Dictionary<object, object?> EntriesOf(object cache, PropertyInfo keys)
    {
        MethodInfo tryGet = keys.DeclaringType!.GetMethod("TryGetValue", [typeof(object), typeof(object).MakeByRefType()])!;
        Dictionary<object, object?> entries = [];
        foreach (object key in (IEnumerable)keys.GetValue(cache)!)
        {
            object?[] arguments = [key, null];
            if (tryGet.Invoke(cache, arguments) is true)
            {
                entries[key] = arguments[1];
            }
        }

        return entries;
    }
}
