using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>A value, and where it stands.</summary>
internal abstract class Node(HoconSource source, int at)
{
    public HoconSource Source => source;

    public int At => at;

    public HoconFileException Error(string problem) => source.Error(at, problem);
}

internal enum TextKind
{
    Plain,
    Quoted,

    /// <summary>Blanks between two parts of a value.</summary>
    Blank,
}

internal sealed class TextNode(HoconSource source, int at, string text, TextKind kind) : Node(source, at)
{
    public string Text => text;

    public TextKind Kind => kind;
}

internal sealed class ListNode(HoconSource source, int at, List<Node> items) : Node(source, at)
{
    public List<Node> Items => items;
}

/// <summary>Values side by side on a line.</summary>
internal sealed class JoinNode(HoconSource source, int at, List<Node> parts) : Node(source, at)
{
    public List<Node> Parts => parts;
}

/// <summary><c>${path}</c>, or <c>${?path}</c>.</summary>
internal sealed class ReferenceNode(HoconSource source, int at, string[] path, bool optional) : Node(source, at)
{
    public string[] Path => path;

    public bool Optional => optional;

    /// <summary>Where to look, one path after the other; empty for what the field itself was before (<c>+=</c>).</summary>
    public string[][] Places { get; init; } = [];
}

/// <summary>A section as it is written: its statements in their order.</summary>
internal sealed class SectionNode(HoconSource source, int at) : Node(source, at)
{
    public List<Statement> Statements { get; } = [];
}

/// <summary>A section as it is meant: every key once, with all that was assigned to it.</summary>
internal sealed class ObjectNode(HoconSource source, int at) : Node(source, at)
{
    public Dictionary<string, Field> Fields { get; } = new(StringComparer.Ordinal);

    public Field GetOrAdd(string key)
    {
        if (!Fields.TryGetValue(key, out Field? field))
        {
            Fields.Add(key, field = new Field());
        }

        return field;
    }
}

/// <summary><c>path = value</c>, <c>path += value</c>, or an include.</summary>
internal sealed class Statement
{
    public required HoconSource Source { get; init; }

    public required int At { get; init; }

    public string[] Path { get; init; } = [];

    public Node? Value { get; init; }

    public bool Appends { get; init; }

    /// <summary>The name of a file; null for an assignment.</summary>
    public string? Include { get; init; }

    /// <summary>What the included file says, as soon as it is read.</summary>
    public SectionNode? Included { get; set; }
}
