using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace RaftActors.LifeCycle.Tests.Coverage;

/// <summary>Sums up a Cobertura report for the parts of the product that lives are meant to reach.</summary>
internal static class CoverageCommand
{
    // A file counts for the first part that has its folder.
    private static readonly (string Name, string Folders)[] Parts =
    [
        ("member", "RaftActors/Member"),
        ("client", "RaftActors/Client"),
        ("write-ahead log", @"RaftActors\.Journal"),
        ("replicated journal", @"RaftActors\.Persistence"),
        ("coordination of Akka.Cluster", @"RaftActors\.Coordination/(Downing|Joining|Readiness)"),
        ("locks", @"RaftActors\.Coordination"),
        ("rest of the runtime", "RaftActors"),
    ];

    public static Command Create()
    {
        Argument<FileInfo> report = new Argument<FileInfo>("report").AcceptExistingOnly();
        Command command = new("coverage", "Prints the branch coverage in a Cobertura report.") { report };
        command.SetAction(parsed => Print(XDocument.Load(parsed.GetValue(report)!.FullName)));
        return command;
    }

    private static void Print(XDocument report)
    {
        ILookup<string, (string File, int Reached, int All)> lines = (
            from type in report.Descendants("class")
            let path = type.Attribute("filename")!.Value.Replace('\\', '/')
            let part = Array.Find(Parts, part => Regex.IsMatch(path, $"/src/{part.Folders}/(?!obj/)")).Name
            from branches in type.Elements("lines").Elements().Attributes("condition-coverage")
            let counts = branches.Value.Split('(', '/', ')')
            select (part, (Path.GetFileNameWithoutExtension(path), Number(counts[1]), Number(counts[2]))))
            .ToLookup(line => line.Item1, line => line.Item2);
        foreach ((string part, _) in Parts)
        {
            (int reached, int all) = (lines[part].Sum(line => line.Reached), lines[part].Sum(line => line.All));
            IEnumerable<string> worst = lines[part].AggregateBy(line => line.File, 0, (missed, line) => missed + line.All - line.Reached)
                .OrderByDescending(file => file.Value).Take(4).Select(file => $"{file.Value} in {file.Key}");
            Console.WriteLine($"{part,-29} {100.0 * reached / all,5:0.0} % of {all,5} branches; missed are {string.Join(", ", worst)}");
        }

        static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
    }
}
