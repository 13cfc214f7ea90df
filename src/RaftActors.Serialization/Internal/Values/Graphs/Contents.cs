using System.Collections;
using System.Dynamic;
using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Newtonsoft.Json.Linq;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>Saves the content of a framework object for a <see cref="Checkpoint"/>, and puts it back into the same instance.</summary>
internal static class Contents
{
    private static readonly EqualityComparer<object?> Same = EqualityComparer<object?>.Create(AreSame);

    /// <summary>The same instance, or a struct with the same bits. The application's <c>Equals</c> may overlook a change.</summary>
    public static bool AreSame(object? first, object? second) => RuntimeHelpers.Equals(first, second);

    /// <summary>Adds the values that the object holds to <paramref name="parts"/>. Null if there is nothing to put back.</summary>
    public static Action? Save(object value, Shape shape, List<object?> parts)
    {
        switch (value)
        {
            case Array array:
                Array copy = (Array)array.Clone();
                parts.AddRange(array.GetType().GetElementType()!.IsPrimitive ? [] : copy.Cast<object?>());
                return () => Array.Copy(copy, array, copy.Length);
            case StringBuilder text:
                return Of(text.ToString(), saved => text.Clear().Append(saved));
            case BitArray bits:
                return Of(new BitArray(bits), saved => Overwrite(bits, saved));
            case IPEndPoint point:
                return Of((point.Address, point.Port), saved => (point.Address, point.Port) = saved);
            case JValue token:
                return OfItems(() => [token.Value], parts, saved => token.Value = saved[0]);
            case ArrayList list:
                return OfItems(() => list.Cast<object?>(), parts, saved => Refill(list, saved));
            case JArray list:
                return OfCollection<JToken>(list, parts);
            case JObject members:
                return OfCollection<KeyValuePair<string, JToken?>>(members, parts);
            case JsonArray list:
                return OfCollection(list, parts);
            case JsonObject members:
                return OfCollection(members, parts);
            case ExpandoObject members:
                return OfCollection<KeyValuePair<string, object?>>(members, parts);
        }

        Type definition = ShapeAnalysis.Definition(shape.Type);
        if (definition == typeof(LinkedList<>) || definition == typeof(LinkedListNode<>))
        {
            return (Action)typeof(Contents).GetMethod(nameof(OfLinked), BindingFlags.Static | BindingFlags.NonPublic)!
                .MakeGenericMethod(shape.Type.GenericTypeArguments).Invoke(null, [value, parts])!;
        }

        // A lazy sequence has the shape of a list, but enumerating it would run the application's code once more.
        if (shape is CollectionShape collection && shape.Type.IsInstanceOfType(value))
        {
            Action restore = OfItems(() => collection.Items(value)!.Cast<object?>(), parts, saved => collection.Refill(value, saved));
            return collection.IsMutable ? restore : null;
        }

        if (definition == typeof(IGrouping<,>))
        {
            parts.AddRange(((IEnumerable)value).Cast<object?>());
        }

        return null;
    }

    public static void Refill(IList list, List<object?> items)
    {
        list.Clear();
        items.ForEach(item => list.Add(item));
    }

    private static Action Of<T>(T saved, Action<T> restore) => () => restore(saved);

    private static void Overwrite(BitArray bits, BitArray saved)
    {
        bits.Length = saved.Length;
        bits.SetAll(false);
        bits.Or(saved);
    }

    private static Action OfItems(Func<IEnumerable<object?>> items, List<object?> parts, Action<List<object?>> refill)
    {
        List<object?> saved = [.. items()];
        parts.AddRange(saved);
        return () =>
        {
            if (!items().SequenceEqual(saved, Same))
            {
                refill(saved);
            }
        };
    }

    private static Action OfCollection<T>(ICollection<T> collection, List<object?> parts) =>
        OfItems(() => collection.Cast<object?>(), parts, saved =>
        {
            collection.Clear();
            saved.ForEach(item => collection.Add((T)item!));
        });

    // Other objects may refer to the nodes, so the list gets the same nodes back.
    private static Action OfLinked<T>(object value, List<object?> parts)
    {
        if (value is LinkedListNode<T> node)
        {
            parts.AddRange([node.Value, node.List]);
            return Of(node.Value, saved => node.Value = saved);
        }

        LinkedList<T> list = (LinkedList<T>)value;
        return OfItems(() => ListNodeShape<T>.NodesOf(list), parts, saved =>
        {
            list.Clear();
            foreach (LinkedListNode<T> one in saved.Cast<LinkedListNode<T>>())
            {
                one.List?.Remove(one);
                list.AddLast(one);
            }
        });
    }
}
