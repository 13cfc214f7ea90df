using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>One file's text, and how to speak of a place in it.</summary>
internal sealed class HoconSource(string file, string text)
{
    public string File => file;

    public string Text => text;

    public HoconFileException Error(int at, string problem, Exception? cause = null)
    {
        // Counted only here: nobody needs lines while all is well.
        ReadOnlySpan<char> before = text.AsSpan(0, Math.Min(at, text.Length));
        return new HoconFileException(file, before.Count('\n') + 1, before.Length - before.LastIndexOf('\n'), problem, cause);
    }
}
