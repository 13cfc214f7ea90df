using RaftActors.Configuration;
using RaftActors.Internal.Configuration.Files;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>
/// Reads a file and what it includes. Its bounds are far above any configuration, and far below what would stop a machine.
/// </summary>
internal sealed class HoconLoader(CancellationToken cancellationToken)
{
    private const int MaxBytes = 4 * 1024 * 1024;
    private const int MaxFiles = 200;
    private const int MaxIncludeDepth = 16;

    private int _bytesLeft = MaxBytes;
    private int _files;

    /// <exception cref="HoconFileException">A file cannot be read or is not HOCON.</exception>
    public async Task<SectionNode> LoadAsync(string path)
    {
        string full = Path.GetFullPath(path);
        try
        {
            return await ReadAsync(full, []).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new HoconFileException(full, e.Message, e);
        }
    }

    /// <exception cref="HoconFileException">The text is not HOCON, or includes a file.</exception>
    public static SectionNode Parse(string text, string source)
    {
        SectionNode document = text.Length <= MaxBytes
            ? HoconParser.Parse(new HoconSource(source, text.TrimStart('\uFEFF').ReplaceLineEndings("\n")))
            : throw new HoconFileException(source, 1, 1, $"it has more than {MaxBytes} characters");
        return Includes(document).FirstOrDefault() is { } include
            ? throw include.Source.Error(include.At, "only a file can include other files; read it with HoconFile.LoadAsync")
            : document;
    }

    private async Task<SectionNode> ReadAsync(string path, string[] from)
    {
        string text = (await TextFile.ReadAsync(path, _bytesLeft, cancellationToken).ConfigureAwait(false)).ReplaceLineEndings("\n");
        _bytesLeft -= text.Length;
        SectionNode document = HoconParser.Parse(new HoconSource(path, text));
        foreach (Statement include in Includes(document))
        {
            include.Included = await IncludeAsync(include, [.. from, path]).ConfigureAwait(false);
        }

        return document;
    }

    private static IEnumerable<Statement> Includes(SectionNode document)
    {
        Queue<SectionNode> sections = new([document]);
        while (sections.TryDequeue(out SectionNode? section))
        {
            foreach (Statement statement in section.Statements)
            {
                if (statement.Include is not null)
                {
                    yield return statement;
                }
                else
                {
                    AddSections(statement.Value!, sections);
                }
            }
        }
    }

    private async Task<SectionNode> IncludeAsync(Statement include, string[] from)
    {
        string path = Find(include);
        if (from.Contains(path, StringComparer.Ordinal))
        {
            throw include.Source.Error(include.At, $"{path} includes itself here");
        }

        if (from.Length > MaxIncludeDepth || ++_files > MaxFiles)
        {
            throw include.Source.Error(include.At, $"more than {MaxFiles} included files, or {MaxIncludeDepth} nested includes");
        }

        try
        {
            return await ReadAsync(path, from).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw include.Source.Error(include.At, $"the included file cannot be read: {e.Message}", e);
        }
    }

    // Beside the file that names it; the ending may be left out.
    private static string Find(Statement include)
    {
        string path = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(include.Source.File)!, include.Include!));
        return !File.Exists(path) && File.Exists(path + ".conf") ? path + ".conf" : path;
    }

    private static void AddSections(Node value, Queue<SectionNode> sections)
    {
        switch (value)
        {
            case SectionNode section:
                sections.Enqueue(section);
                break;
            case ListNode list:
                list.Items.ForEach(item => AddSections(item, sections));
                break;
            case JoinNode join:
                join.Parts.ForEach(part => AddSections(part, sections));
                break;
        }
    }
}
