using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The documents of the repository, and the commands and programs that they print.</summary>
internal static partial class Manual
{
    private static readonly string[] Folders = ["docs", "examples", "src", "tests"];

    /// <summary>Every document, from the root of the repository.</summary>
    public static IReadOnlyList<string> Files { get; } =
    [
        .. Directory.GetFiles(Repository.Root, "*.md").Concat(Folders.SelectMany(Below))
            .Select(file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'))
            .Order(StringComparer.Ordinal),
    ];

    public static string Text(string file) => File.ReadAllText(Path.Combine(Repository.Root, file)).ReplaceLineEndings("\n");

    /// <summary>
    /// What the documents print as a command that begins so: without remarks, lines that go on joined. Not what runs in a container: the
    /// tests of RaftActors.Hosting do that.
    /// </summary>
    public static IEnumerable<string> Commands(string begin, IEnumerable<string>? files = null) =>
        from file in files ?? Files
        from line in CommandLines(Text(file)).Split('\n')
        let command = Remark().Replace(line, string.Empty).Trim()
        where command.Contains(begin, StringComparison.Ordinal) && !command.StartsWith("kubectl ", StringComparison.Ordinal)
        select command[command.IndexOf(begin, StringComparison.Ordinal)..];

    /// <summary>The blocks of one language, with the document that has them.</summary>
    public static IEnumerable<(string File, string Block)> Blocks(string language) =>
        from file in Files
        from block in BlocksOf(Text(file), language)
        select (file, block);

    public static IEnumerable<string> BlocksOf(string text, string language) =>
        from Match block in Fence().Matches(text)
        where block.Groups["language"].Value == language
        select block.Groups["text"].Value;

    // Blocks of a shell, and lines that are indented as code; a backslash at the end joins the next line.
    private static string CommandLines(string text)
    {
        IEnumerable<string> shell = from Match block in Fence().Matches(text)
                                    where block.Groups["language"].Value is "bash" or ""
                                    select block.Groups["text"].Value;
        IEnumerable<string> indented = from line in Fence().Replace(text, string.Empty).Split('\n')
                                       where line.StartsWith("    ", StringComparison.Ordinal)
                                       select line;
        return string.Join('\n', shell.Concat(indented)).Replace("\\\n", string.Empty, StringComparison.Ordinal);
    }

    private static IEnumerable<string> Below(string folder) =>
        Directory.GetFiles(Path.Combine(Repository.Root, folder), "*.md", SearchOption.AllDirectories)
            .Where(file => !BuildOutput().IsMatch(file));

    [GeneratedRegex(@"^```(?<language>\w*)\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();

    [GeneratedRegex(@"\s+#\s.*$")]
    private static partial Regex Remark();

    [GeneratedRegex(@"[\\/](bin|obj|node_modules)[\\/]")]
    private static partial Regex BuildOutput();
}
