using System.Text;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>Values side by side on a line: texts join, lists join, sections merge.</summary>
internal static class Concatenation
{
    public static Node? Of(JoinNode join, List<Node> parts, Resolver resolver)
    {
        // What is left around a substitution that found nothing is no text.
        while (parts is [.., TextNode { Kind: TextKind.Blank }])
        {
            parts.RemoveAt(parts.Count - 1);
        }

        int first = parts.FindIndex(part => part is not TextNode { Kind: TextKind.Blank });
        if (first < 0)
        {
            return null;
        }

        parts.RemoveRange(0, first);
        if (parts.TrueForAll(part => part is TextNode))
        {
            StringBuilder text = new();
            foreach (TextNode part in parts.Cast<TextNode>())
            {
                resolver.Spend(join, part.Text.Length);
                text.Append(part.Text);
            }

            return parts.Count == 1 ? parts[0] : new TextNode(join.Source, join.At, text.ToString(), TextKind.Quoted);
        }

        parts.RemoveAll(part => part is TextNode { Kind: TextKind.Blank });
        if (parts.TrueForAll(part => part is ListNode))
        {
            List<Node> items = [.. parts.SelectMany(part => ((ListNode)part).Items)];
            resolver.Spend(join, items.Count);
            return new ListNode(join.Source, join.At, items);
        }

        return parts.TrueForAll(part => part is ObjectNode)
            ? parts.Cast<ObjectNode>().Aggregate(resolver.Merged)
            : throw join.Error("only texts, lists or sections can be concatenated into one value; a ',' or a new line is missing");
    }
}
