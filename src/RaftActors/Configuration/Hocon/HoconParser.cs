using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>Text to statements, by the HOCON specification, without reading anything else.</summary>
internal sealed class HoconParser
{
    /// <summary>Sections and lists in each other, at most.</summary>
    public const int MaxDepth = 100;

    private readonly HoconCursor _text;
    private int _depth;

    private HoconParser(HoconSource source) => _text = new HoconCursor(source);

    /// <exception cref="HoconFileException">It is not HOCON.</exception>
    public static SectionNode Parse(HoconSource source) => new HoconParser(source).ParseDocument();

    private SectionNode ParseDocument()
    {
        _text.SkipBlank();
        if (_text.Current == '[')
        {
            throw _text.Error("a configuration is a section of keys, not a list");
        }

        SectionNode document;
        if (_text.Current == '{')
        {
            document = ParseSection();
            _text.SkipBlank();
            return _text.AtEnd ? document : throw _text.Error($"expected the end of the file after the last '}}', found {_text.Seen()}");
        }

        document = new SectionNode(_text.Source, 0);
        ParseStatements(document);
        return _text.AtEnd
            ? document
            : throw _text.Error("there is no '{' for this '}'; take it out, or look for the section above that ends too early");
    }

    private SectionNode ParseSection()
    {
        SectionNode section = new(_text.Source, _text.At);
        Enter(1);
        _text.Skip(1);
        ParseStatements(section);
        if (_text.AtEnd)
        {
            throw section.Error("this '{' is never closed; a '}' is missing");
        }

        _text.Skip(1);
        _depth--;
        return section;
    }

    // Up to a '}' or the end.
    private void ParseStatements(SectionNode section)
    {
        _text.SkipBlank();
        while (!_text.AtEnd && _text.Current != '}')
        {
            section.Statements.Add(HoconInclude.TryParse(_text) ?? ParseAssignment());
            bool newLine = _text.SkipBlank();
            if (_text.Current == ',')
            {
                _text.Skip(1);
                _text.SkipBlank();
            }
            else if (!newLine && !_text.AtEnd && _text.Current != '}')
            {
                throw _text.Error($"expected ',' or a new line before the next key, found {_text.Seen()}");
            }
        }
    }

    private Statement ParseAssignment()
    {
        int start = _text.At;
        string[] path = HoconWords.Path(_text);
        string name = HoconWords.Join(path);
        int end = _text.At;
        _text.SkipBlank();
        bool appends = _text.Current == '+' && _text.Next == '=';
        if (appends)
        {
            _text.Skip(2);
        }
        else if (_text.Current is '=' or ':')
        {
            _text.Skip(1);
        }
        else if (_text.Current != '{')
        {
            throw _text.Source.Error(end, $"expected '=', ':' or '{{' after the key {name}, found {_text.Seen()}");
        }

        Enter(path.Length);
        SkipToValue(name);
        Node value = ParseValue($"a value for {name}; write \"\" for an empty text, or take the key out");
        _depth -= path.Length;
        return new Statement { Source = _text.Source, At = start, Path = path, Value = value, Appends = appends };
    }

    // On the next line only what cannot be another key may follow: a forgotten value would swallow that.
    private void SkipToValue(string name)
    {
        _text.SkipInline();
        int here = _text.At;
        if (_text.SkipBlank() && !_text.AtEnd && _text.Current is not ('{' or '[' or '}' or ']') && !_text.StartsWith("\"\"\""))
        {
            throw _text.Source.Error(
                here, $"expected a value for {name} on the same line; write \"\" for an empty text, or take the key out");
        }
    }

    // Everything up to the end of the line, a comma or a closing bracket.
    private Node ParseValue(string what)
    {
        int start = _text.At;
        List<Node> parts = new(1);
        while (true)
        {
            int blank = _text.At;
            _text.SkipInline();
            if (_text.AtEnd || _text.Current is '\n' or ',' or '}' or ']' || _text.AtComment())
            {
                break;
            }

            if (parts.Count > 0 && _text.At > blank)
            {
                parts.Add(new TextNode(_text.Source, blank, _text.Since(blank), TextKind.Blank));
            }

            parts.Add(ParsePart());
            if (parts is [.., SectionNode, TextNode { Kind: TextKind.Blank }, SectionNode] or [.., SectionNode, SectionNode])
            {
                throw parts[^1].Error("a ',' or a new line is missing before this '{'; as it stands, the two sections would become one");
            }
        }

        return parts.Count switch
        {
            0 => throw _text.Error($"expected {what}, found {_text.Seen()}"),
            1 => parts[0],
            _ => new JoinNode(_text.Source, start, parts),
        };
    }

    private Node ParsePart() => _text.Current switch
    {
        '{' => ParseSection(),
        '[' => ParseList(),
        '"' => ParseQuoted(),
        '$' when _text.Next == '{' => ParseReference(),
        _ => new TextNode(_text.Source, _text.At, HoconWords.Plain(_text), TextKind.Plain),
    };

    private TextNode ParseQuoted()
    {
        int start = _text.At;
        return new TextNode(_text.Source, start, HoconWords.Quoted(_text), TextKind.Quoted);
    }

    private ReferenceNode ParseReference()
    {
        int start = _text.At;
        _text.Skip(2);
        bool optional = _text.Current == '?';
        if (optional)
        {
            _text.Skip(1);
        }

        _text.SkipInline();
        string[] path = HoconWords.Path(_text);
        _text.SkipInline();
        if (_text.Current != '}')
        {
            throw _text.Error($"expected '}}' at the end of a substitution, found {_text.Seen()}");
        }

        _text.Skip(1);
        return new ReferenceNode(_text.Source, start, path, optional);
    }

    private ListNode ParseList()
    {
        ListNode list = new(_text.Source, _text.At, []);
        Enter(1);
        _text.Skip(1);
        _text.SkipBlank();
        while (_text.Current != ']')
        {
            if (_text.AtEnd)
            {
                throw list.Error("this '[' is never closed; a ']' is missing");
            }

            list.Items.Add(ParseValue("an element of the list or ']'"));
            bool newLine = _text.SkipBlank();
            if (_text.Current == ',')
            {
                _text.Skip(1);
                _text.SkipBlank();
            }
            else if (!newLine && !_text.AtEnd && _text.Current != ']')
            {
                throw _text.Error($"expected ',' or ']' in the list, found {_text.Seen()}");
            }
        }

        _text.Skip(1);
        _depth--;
        return list;
    }

    private void Enter(int levels)
    {
        _depth += levels;
        if (_depth > MaxDepth)
        {
            throw _text.Error($"more than {MaxDepth} sections and lists are nested here");
        }
    }
}
