using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>Makes Akka's configuration from values that are worked out, so that Akka's parser has nothing to read.</summary>
internal sealed class AkkaTree
{
    // As large as any document that can be written; only substitutions lead beyond.
    private const int MaxValues = 2_000_000;

    private int _values;
    private int _depth;

    public static Config Write(ObjectNode root, KnownKeys known) => new(new HoconRoot(new AkkaTree().Of(root, known)));

    private HoconValue Of(Node node, KnownKeys? known)
    {
        if (++_values > MaxValues || ++_depth > HoconParser.MaxDepth * 2)
        {
            throw node.Error("the substitutions make this configuration too large; check for one that repeats another many times");
        }

        HoconValue value = new();
        switch (node)
        {
            case ObjectNode section:
                HoconObject made = new();
                foreach ((string key, Field field) in section.Fields)
                {
                    made.Items.Add(key, Of(field.Values[0], KnownKeys.Step(known, key).Below));
                }

                value.AppendValue(made);
                break;
            case ListNode list:
                HoconArray items = [.. list.Items.Select(item => Of(item, known?.Element))];
                value.AppendValue(items);
                break;
            case TextNode text:
                value.AppendValue(new HoconLiteral { Value = KnownKeys.Form(known, Text(text)) });
                break;
        }

        _depth--;
        return value;
    }

    // Akka leaves out blanks at both ends of a text, and takes this word for no value whether it has quotes or not.
    private static string Text(TextNode node)
    {
        string text = node.Text.Trim();
        return node.Kind == TextKind.Quoted && text == "null"
            ? throw node.Error("Akka.NET takes the text \"null\" for no value; choose another")
            : text;
    }
}
