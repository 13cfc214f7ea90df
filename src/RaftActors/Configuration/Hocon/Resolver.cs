using System.Runtime.CompilerServices;
using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>Puts values in the place of substitutions, and gives every key one value.</summary>
internal sealed class Resolver(ObjectNode root)
{
    // Texts that double with every line reach it in no time; no configuration does.
    private const int MaxWork = 20_000_000;
    private const int MaxChain = 200;

    private int _work;
    private int _chain;

    /// <exception cref="HoconFileException">A substitution finds nothing, or leads in a circle.</exception>
    public ObjectNode Resolve() => OfObject(root);

    // What a field is after its first assignments. Those that a later one hides are not looked at.
    private Node? ValueOf(Field field, int count)
    {
        if (count == 0 || field.Results.TryGetValue(count, out Node? known))
        {
            return count == 0 ? null : field.Results[count];
        }

        Node? value = Of(field.Values[count - 1], field, count - 1);
        if (value is null)
        {
            value = ValueOf(field, count - 1);
        }
        else if (value is ObjectNode later && ValueOf(field, count - 1) is ObjectNode earlier)
        {
            value = Merged(earlier, later);
        }

        field.Results[count] = value;
        return value;
    }

    /// <summary>The value of a node in a field's assignment; null for an optional substitution that finds nothing.</summary>
    private Node? Of(Node node, Field owner, int level)
    {
        Spend(node, 10);
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw Circle(node);
        }

        switch (node)
        {
            case ReferenceNode reference:
                return Referred(reference, owner, level);
            case JoinNode join:
                return Concatenation.Of(join, [.. join.Parts.Select(part => Of(part, owner, level)).OfType<Node>()], this);
            case ListNode list:
                return new ListNode(node.Source, node.At, [.. list.Items.Select(item => Of(item, owner, level)).OfType<Node>()]);
            case ObjectNode section:
                return OfObject(section);
            default:
                return node;
        }
    }

    private ObjectNode OfObject(ObjectNode section)
    {
        ObjectNode resolved = new(section.Source, section.At);
        foreach ((string key, Field field) in section.Fields)
        {
            if (ValueOf(field, field.Values.Count) is { } value)
            {
                SetResolved(resolved, key, value);
            }
        }

        return resolved;
    }

    private Node? Referred(ReferenceNode reference, Field owner, int level)
    {
        if (reference.Places.Length == 0)
        {
            return ValueOf(owner, level);
        }

        if (++_chain > MaxChain)
        {
            throw Circle(reference);
        }

        Node? value = null;
        foreach (string[] place in reference.Places)
        {
            value ??= Find(root, place, 0, owner, level);
        }

        _chain--;
        string name = string.Join('.', reference.Path);
        if (value is null && Environment.GetEnvironmentVariable(name) is { } variable)
        {
            value = new TextNode(reference.Source, reference.At, variable.Trim(), TextKind.Quoted);
        }

        return value is null && !reference.Optional
            ? throw reference.Error(
                $"there is no value for ${{{name}}}: no key and no environment variable has this name. Write ${{?{name}}} when it may be missing")
            : value;
    }

    // Works out no more than lies on the path: the rest may refer to what is being worked out.
    private Node? Find(ObjectNode section, string[] path, int at, Field owner, int level)
    {
        if (!section.Fields.TryGetValue(path[at], out Field? field))
        {
            return null;
        }

        // In its own value a field's name means what it was before.
        int count = field == owner ? level : field.Values.Count;
        if (at == path.Length - 1)
        {
            return ValueOf(field, count);
        }

        Node? found = null;
        for (int i = count - 1; i >= 0; i--)
        {
            Node value = field.Values[i];
            foreach (Node part in value is JoinNode join ? Enumerable.Reverse(join.Parts) : [value])
            {
                Spend(part, 10);
                Node? here;
                switch (part)
                {
                    case ObjectNode inner:
                        here = Find(inner, path, at + 1, owner, level);
                        break;
                    case ReferenceNode other when Referred(other, field, i) is var whole && whole is null or ObjectNode:
                        here = whole is ObjectNode resolved ? FindResolved(resolved, path, at + 1) : null;
                        break;
                    case TextNode { Kind: TextKind.Blank }:
                        continue;
                    default:
                        return found;
                }

                if (here is not null && found is not null and not ObjectNode)
                {
                    return found;
                }

                found = here is ObjectNode low && found is ObjectNode high ? Merged(low, high) : found ?? here;
                if (found is not null and not ObjectNode)
                {
                    return found;
                }
            }
        }

        return found;
    }

    private static Node? FindResolved(ObjectNode section, string[] path, int at)
    {
        Node? value = section;
        for (; at < path.Length; at++)
        {
            value = value is ObjectNode inner && inner.Fields.TryGetValue(path[at], out Field? field) ? field.Values[0] : null;
        }

        return value;
    }

    /// <summary>Two sections as one. Both may be in use elsewhere, so this is a copy.</summary>
    internal ObjectNode Merged(ObjectNode earlier, ObjectNode later)
    {
        ObjectNode merged = new(later.Source, later.At);
        foreach ((string key, Field field) in earlier.Fields)
        {
            Spend(earlier, 10);
            SetResolved(merged, key, field.Values[0]);
        }

        foreach ((string key, Field field) in later.Fields)
        {
            Spend(later, 10);
            Node value = field.Values[0];
            bool both = merged.Fields.TryGetValue(key, out Field? mine) && mine.Values[0] is ObjectNode && value is ObjectNode;
            SetResolved(merged, key, both ? Merged((ObjectNode)mine!.Values[0], (ObjectNode)value) : value);
        }

        return merged;
    }

    /// <summary>Counts what is made, in characters or so.</summary>
    internal void Spend(Node at, int work)
    {
        _work += work;
        if (_work > MaxWork)
        {
            throw at.Error("the substitutions make this configuration too large; check for one that repeats another many times");
        }
    }

    private static void SetResolved(ObjectNode section, string key, Node value)
    {
        Field field = new();
        field.Values.Add(value);
        field.Results[1] = value;
        section.Fields[key] = field;
    }

    private static HoconFileException Circle(Node node) =>
        node.Error($"the substitutions form a cycle here, or a chain of more than {MaxChain}");
}
