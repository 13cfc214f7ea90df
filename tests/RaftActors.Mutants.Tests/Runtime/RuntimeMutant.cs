using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>A defect outside the two cores. docs/internals/testing.md describes the files that list them.</summary>
/// <param name="Kind"><see cref="Safety"/> or <see cref="Service"/>. A developer's own file may leave it out.</param>
/// <param name="Killer">Null if its entry names none.</param>
internal sealed record RuntimeMutant(string Name, string? Kind, Killer? Killer, SourceEdit[] Edits)
{
    public const string Safety = "safety";
    public const string Service = "service";

    public static string Folder { get; } = Path.Combine(Repository.Root, "tests", "RaftActors.Mutants.Tests", "Runtime");

    /// <summary>The mutants of the repository.</summary>
    public static RuntimeMutant[] All { get; } =
        [.. Directory.GetFiles(Path.Combine(Folder, "Mutants"), "*.txt").Order(StringComparer.Ordinal).SelectMany(Read)];

    /// <summary>The file that <c>RAFT_MUTANTS</c> names, from the root of the repository. Null if that is not set.</summary>
    public static string? OwnFile { get; } =
        Environment.GetEnvironmentVariable("RAFT_MUTANTS") is { Length: > 0 } path ? Path.GetFullPath(path, Repository.Root) : null;

    /// <summary>The mutants that this run compiles and tries.</summary>
    public static RuntimeMutant[] Selected => OwnFile is null ? All : Read(OwnFile);

    /// <summary>The text of each file that has any of the mutants, with all of them in it, by its path relative to <c>src</c>.</summary>
    public static Dictionary<string, string> MutateSources(IEnumerable<RuntimeMutant> mutants) => mutants
        .SelectMany(mutant => mutant.Edits).GroupBy(edit => edit.Path)
        .ToDictionary(file => file.Key, file => file.Aggregate(
            File.ReadAllText(Path.Combine(Repository.Root, "src", file.Key)), (source, edit) => edit.ApplyTo(source)));

    private static RuntimeMutant[] Read(string file) =>
    [
        .. File.ReadAllText(file).ReplaceLineEndings("\n").Split("\n\n")
            .Select(block => block.Split('\n').Where(line => line is [not '#', ..]).ToArray())
            .Where(lines => lines.Length > 0).Select(Parse),
    ];

    private static RuntimeMutant Parse(string[] lines)
    {
        string[] head = lines[0].Split(' ');
        Killer? killer = Killer.Parse(lines.ElementAtOrDefault(1) ?? "");
        string[] edits = lines[(killer is null ? 1 : 2)..];

        // A program shares AppContext with its sandbox, and reading it is no step of the schedule.
        string isOn = $"(AppContext.GetData(\"Mutant.{head[0]}\") is true)";
        return edits.Any(line => line.StartsWith('+') && line.Contains("MUTANT", StringComparison.Ordinal))
            ? new(head[0], head.ElementAtOrDefault(1), killer, [.. edits.Chunk(3).Select(ParseEdit)])
            : throw new FormatException($"{head[0]} needs an edit whose new text has the word MUTANT, which is its switch.");

        SourceEdit ParseEdit(string[] edit) => edit is [var path, ['-', ' ', .. var original], ['+', ' ', .. var replacement]]
            ? new(path, original, replacement.Replace("MUTANT", isOn, StringComparison.Ordinal))
            : throw new FormatException($"Each edit of {head[0]} needs a path, a line with '-' and a line with '+'.");
    }
}
