using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A <see cref="LinkedListNode{T}"/>, as LRU caches and order books keep them: <c>[list, position]</c>, or <c>[null, value]</c> for a
/// node that is in no list.
/// </summary>
internal sealed class ListNodeShape<T>() : Shape(typeof(LinkedListNode<T>))
{
    public override bool HasIdentity => true;

    public override IEnumerable<(string? Name, Type Type)> Parts => [(null, typeof(T))];

    private Shape List => field ??= Of(typeof(LinkedList<T>));

    public static IEnumerable<LinkedListNode<T>> NodesOf(LinkedList<T> list)
    {
        for (LinkedListNode<T>? node = list.First; node is not null; node = node.Next)
        {
            yield return node;
        }
    }

    public override void Write(ValueWriter writer, object value)
    {
        LinkedListNode<T> node = (LinkedListNode<T>)value;
        writer.Traits |= ValueTraits.NeedsReadBack;
        writer.Json.WriteStartArray();
        writer.Write(node.List, List);
        if (node.List is { } list)
        {
            int position = writer.Memo.Of(list, static l => NodesOf(l).Index().ToDictionary(n => n.Item, n => n.Index))[node];
            writer.Json.WriteNumberValue(position);
        }
        else
        {
            writer.Write(node.Value, Of(typeof(T)));
        }

        writer.Json.WriteEndArray();
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        Tags.Expect(ref json, JsonTokenType.StartArray);
        LinkedListNode<T> node = reader.Created(new LinkedListNode<T>(default!));
        json.Read();
        LinkedList<T>? list = (LinkedList<T>?)reader.Read(ref json, List);
        json.Read();
        if (list is null)
        {
            node.Value = (T)reader.Read(ref json, Of(typeof(T)))!;
        }
        else
        {
            // An item can refer to its own node, and the list is then still being read.
            int position = json.GetInt32();
            reader.Link(() => Replace(reader.Memo.Of(list, static l => NodesOf(l).ToArray())[position], node));
        }

        json.Read();
        Tags.Expect(ref json, JsonTokenType.EndArray);
        return node;
    }

    private static void Replace(LinkedListNode<T> placeholder, LinkedListNode<T> node)
    {
        LinkedList<T> list = placeholder.List ?? throw new JsonException("Two nodes of a linked list have the same position.");
        node.Value = placeholder.Value;
        list.AddBefore(placeholder, node);
        list.Remove(placeholder);
    }
}
