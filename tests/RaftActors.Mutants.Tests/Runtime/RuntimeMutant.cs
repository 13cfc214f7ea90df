using System.Globalization;
using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>A defect outside the two cores, as Mutants.txt describes it. Its seed is null if no drawn life is known to catch it.</summary>
internal sealed record RuntimeMutant(string Name, int? Seed, SourceEdit[] Edits)
{
    public static string Folder { get; } = Path.Combine(Repository.Root, "tests", "RaftActors.Mutants.Tests", "Runtime");

    public static RuntimeMutant[] All { get; } =
    [
        .. Directory.GetFiles(Path.Combine(Folder, "Mutants")).Order(StringComparer.Ordinal)
            .SelectMany(file => File.ReadAllText(file).ReplaceLineEndings("\n").Split("\n\n"))
            .Select(block => block.Split('\n').Where(line => line is [not '#', ..]).ToArray())
            .Where(lines => lines.Length > 0).Select(Parse),
    ];

    /// <summary>The text of each file that has mutants, with all of them in it, by its path relative to <c>src</c>.</summary>
    public static Dictionary<string, string> MutateSources() => All.SelectMany(mutant => mutant.Edits).GroupBy(edit => edit.Path)
        .ToDictionary(file => file.Key, file => file.Aggregate(
            File.ReadAllText(Path.Combine(Repository.Root, "src", file.Key)), (source, edit) => edit.ApplyTo(source)));

    private static RuntimeMutant Parse(string[] lines)
    {
        string[] head = lines[0].Split(' ');
        int? seed = head[1] == "survives" ? null : int.Parse(head[1], CultureInfo.InvariantCulture);

        // The program shares AppContext with its sandbox, and reading it is no step of the schedule.
        string isOn = $"(AppContext.GetData(\"Mutant.{head[0]}\") is true)";
        return new(head[0], seed, [.. lines[1..].Chunk(3).Select(ParseEdit)]);

        SourceEdit ParseEdit(string[] edit) => edit is [var path, ['-', ' ', .. var original], ['+', ' ', .. var replacement]]
            ? new(path, original, replacement.Replace("MUTANT", isOn, StringComparison.Ordinal))
            : throw new FormatException($"Each edit of {head[0]} needs a path, a line with '-' and a line with '+'.");
    }
}
