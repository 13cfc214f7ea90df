using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>A place in a text that only moves on.</summary>
internal sealed class HoconCursor(HoconSource source)
{
    private readonly string _text = source.Text;

    public HoconSource Source => source;

    public int At { get; private set; }

    public bool AtEnd => At >= _text.Length;

    /// <summary>The character here; zero at the end.</summary>
    public char Current => At < _text.Length ? _text[At] : '\0';

    public char Next => At + 1 < _text.Length ? _text[At + 1] : '\0';

    public ReadOnlySpan<char> Rest => _text.AsSpan(Math.Min(At, _text.Length));

    public static bool IsInline(char c) => c != '\n' && (char.IsWhiteSpace(c) || c == '\uFEFF');

    public void Skip(int characters) => At += characters;

    public string Since(int start) => _text[start..At];

    public bool StartsWith(string word) => Rest.StartsWith(word, StringComparison.Ordinal);

    public bool AtComment() => Current == '#' || (Current == '/' && Next == '/');

    /// <summary>Blanks, not new lines.</summary>
    public void SkipInline()
    {
        while (!AtEnd && IsInline(Current))
        {
            At++;
        }
    }

    /// <summary>Blanks, comments and new lines. True if there was a new line.</summary>
    public bool SkipBlank()
    {
        bool newLine = false;
        while (!AtEnd)
        {
            if (AtComment())
            {
                int end = Rest.IndexOf('\n');
                At = end < 0 ? _text.Length : At + end;
            }
            else if (Current == '\n' || IsInline(Current))
            {
                newLine |= Current == '\n';
                At++;
            }
            else
            {
                break;
            }
        }

        return newLine;
    }

    /// <summary>What stands here, for messages.</summary>
    public string Seen() => AtEnd ? "the end of the file" : Current == '\n' ? "the end of the line" : $"'{Current}'";

    public HoconFileException Error(string problem) => source.Error(At, problem);
}
