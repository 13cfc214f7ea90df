namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>
/// A key with every value that was assigned to it, the oldest first. An older one counts while the newer is a section, which is merged
/// with it, or refers to what was before.
/// </summary>
internal sealed class Field
{
    public List<Node> Values { get; } = new(1);

    /// <summary>What the field is after so many assignments, as far as it was worked out; null stands for nothing.</summary>
    public Dictionary<int, Node?> Results { get; } = [];

    public void Put(Node value)
    {
        if (value is ObjectNode later && Values.Count > 0 && Values[^1] is ObjectNode mine)
        {
            Merge(mine, later);
            return;
        }

        if (value is TextNode)
        {
            Values.Clear();
        }

        Values.Add(value);
    }

    /// <summary><c>+=</c>: one more element for a list.</summary>
    public void Append(Node item)
    {
        switch (Values.Count == 0 ? null : Values[^1])
        {
            case null:
                Values.Add(new ListNode(item.Source, item.At, [item]));
                break;
            case ListNode list:
                list.Items.Add(item);
                break;
            case JoinNode { Parts: [.., ListNode last] }:
                last.Items.Add(item);
                break;
            case ReferenceNode or JoinNode:
                ReferenceNode before = new(item.Source, item.At, [], optional: true);
                Values.Add(new JoinNode(item.Source, item.At, [before, new ListNode(item.Source, item.At, [item])]));
                break;
            default:
                throw item.Error("'+=' adds to a list, and this key has another value already; write '=' to replace it");
        }
    }

    public ObjectNode Section(HoconSource source, int at)
    {
        if (Values.Count > 0 && Values[^1] is ObjectNode top)
        {
            return top;
        }

        ObjectNode made = new(source, at);
        Put(made);
        return made;
    }

    private static void Merge(ObjectNode target, ObjectNode later)
    {
        foreach ((string key, Field field) in later.Fields)
        {
            if (!target.Fields.TryGetValue(key, out Field? mine))
            {
                target.Fields.Add(key, field);
                continue;
            }

            foreach (Node value in field.Values)
            {
                mine.Put(value);
            }
        }
    }
}
