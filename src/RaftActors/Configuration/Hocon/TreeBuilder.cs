namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>
/// From statements in their order to keys with all their values. Keys that are known get the letters that they are known by.
/// </summary>
internal sealed class TreeBuilder(KnownKeys known)
{
    // Where the value that is being built stands, and where the file that contains it was included.
    private readonly List<string> _path = [];
    private string[] _includedAt = [];
    private int _depth;

    public ObjectNode Build(SectionNode document)
    {
        ObjectNode root = new(document.Source, document.At);
        Add(root, document, known);
        return root;
    }

    private void Add(ObjectNode target, SectionNode section, KnownKeys? keys)
    {
        foreach (Statement statement in section.Statements)
        {
            if (statement.Included is { } included)
            {
                string[] outside = _includedAt;
                _includedAt = [.. _path];
                Add(target, included, keys);
                _includedAt = outside;
            }
            else
            {
                Assign(target, statement, keys);
            }
        }
    }

    private void Assign(ObjectNode target, Statement statement, KnownKeys? keys)
    {
        int depth = _path.Count;
        Field? field = null;
        foreach (string written in statement.Path)
        {
            target = field?.Section(statement.Source, statement.At) ?? target;
            (string key, keys) = KnownKeys.Step(keys, written);
            _path.Add(key);
            field = target.GetOrAdd(key);
        }

        Node value = Convert(statement.Value!, statement.Appends ? keys?.Element : keys);
        if (statement.Appends)
        {
            field!.Append(value);
        }
        else
        {
            field!.Put(value);
        }

        _path.RemoveRange(depth, _path.Count - depth);
    }

    // Included files stand in sections too, so the parser's bound does not hold here.
    private Node Convert(Node node, KnownKeys? keys)
    {
        if (_depth + _path.Count > HoconParser.MaxDepth)
        {
            throw node.Error($"more than {HoconParser.MaxDepth} sections and lists are nested here");
        }

        _depth++;
        Node converted = node switch
        {
            SectionNode section => OfSection(section, keys),
            ListNode list => new ListNode(node.Source, node.At, list.Items.ConvertAll(item => Convert(item, keys?.Element))),
            JoinNode join => new JoinNode(node.Source, node.At, join.Parts.ConvertAll(part => Convert(part, keys))),
            ReferenceNode other => new ReferenceNode(node.Source, node.At, other.Path, other.Optional) { Places = PlacesOf(other.Path) },
            _ => node,
        };
        _depth--;
        return converted;
    }

    private ObjectNode OfSection(SectionNode section, KnownKeys? keys)
    {
        ObjectNode made = new(section.Source, section.At);
        Add(made, section, keys);
        return made;
    }

    // What an included file refers to is looked for in that file first, and then in the whole.
    private string[][] PlacesOf(string[] path) =>
        _includedAt.Length == 0 ? [known.Spell(path)] : [known.Spell([.. _includedAt, .. path]), known.Spell(path)];
}
