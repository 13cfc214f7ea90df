using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace RaftActors.Analyzers.Tests;

/// <summary>Compiles an application in memory, against the real RaftActors, and runs the analyzer on it.</summary>
internal static partial class Sample
{
    private static readonly string[] Namespaces =
    [
        "System", "System.Collections.Concurrent", "System.Collections.Generic", "System.Collections.Immutable", "System.Diagnostics",
        "System.Diagnostics.Metrics", "System.Globalization", "System.IO", "System.Linq", "System.Net.Http", "System.Text",
        "System.Threading", "System.Threading.Tasks", "Microsoft.Extensions.Configuration", "Microsoft.Extensions.Logging", "RaftActors",
        "RaftActors.Protocol", "RaftActors.Sqlite",
    ];

    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        "Shop",
        [CSharpSyntaxTree.ParseText(string.Concat(Namespaces.Select(name => $"global using {name};")))],
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => Referenced().IsMatch(Path.GetFileName(file))).Select(file => MetadataReference.CreateFromFile(file)),
        new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary));

    /// <summary>All diagnostics, also those of the compiler.</summary>
    public static async Task<Diagnostic[]> AnalyzeAsync(params string[] files)
    {
        CSharpCompilation compilation = Empty.AddSyntaxTrees(files.Select((text, i) => CSharpSyntaxTree.ParseText(text, path: $"{i}.cs")));
        return [.. await compilation.WithAnalyzers([new DeterminismAnalyzer()]).GetAllDiagnosticsAsync()];
    }

    public static async Task<Diagnostic[]> WarningsAsync(params string[] files)
    {
        Diagnostic[] all = await AnalyzeAsync(files);
        Assert.True(!all.Any(IsFailure), string.Join('\n', all.Where(IsFailure)));
        return [.. all.Where(d => d.Id.StartsWith("RAFT", StringComparison.Ordinal) && !d.IsSuppressed)];

        static bool IsFailure(Diagnostic d) => d.Severity == DiagnosticSeverity.Error || d.Id is "AD0001" or "RAFT000";
    }

    /// <summary>Exactly the lines that end with a comment such as <c>// RAFT001</c> must get that warning.</summary>
    public static async Task CheckAsync(string source)
    {
        string[] lines = source.Split('\n');
        Dictionary<(int Line, string Id), string> actual = (await WarningsAsync(source))
            .ToDictionary(d => (d.Location.GetLineSpan().StartLinePosition.Line, d.Id), d => d.GetMessage());
        (int Line, string Id)[] expected = [.. lines.SelectMany((line, i) => Marker().Matches(line).Select(id => (i, id.Value)))];
        string[] wrong =
        [
            .. expected.Except(actual.Keys).Select(missed => $"Missed: {lines[missed.Line].Trim()}"),
            .. actual.Keys.Except(expected).Select(extra => $"False {extra.Id}: {lines[extra.Line].Trim()}\n    {actual[extra]}"),
        ];
        Assert.True(wrong.Length == 0, string.Join('\n', wrong));
    }

    /// <summary>Checks each line as the body of a handler of its own, in a state machine with the given members.</summary>
    public static Task CheckHandlersAsync(string handlers, string members = "")
    {
        string[] bodies = handlers.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return CheckAsync($$"""
            public record Order(string Name, int Count, double Price, DateTime At, string[] Names, Dictionary<string, int> Lines);
            class Job { public int Id; public int Tries { get; set; } public List<int> History = []; public void Retry() => Tries++; }
            {{string.Concat(bodies.Select((_, i) => $"public record C{i}() : Order(null, 0, 0, default, null, null), ICommand<object>;"))}}
            class Shop : IStateMachine<Order>{{string.Concat(bodies.Select((_, i) => $", ITimedApply<C{i}, object>"))}}
            {
                static Exception Bug() => new InvalidOperationException();
                static CommandRejectedException No() => new("No.");
            {{members}}
            {{string.Concat(bodies.Select(Handler))}}
            }
            """);

        static string Handler(string body, int i) => $"public object Apply(C{i} c, IApplyContext context) {{ {body}\n return null; }}\n";
    }

    [GeneratedRegex(@"(?<=// .*)RAFT\d{3}")]
    private static partial Regex Marker();

    [GeneratedRegex(@"^(System\b|netstandard|Akka\.dll|RaftActors\.(?!Analyzers)|Microsoft\.(Extensions\.|AspNetCore\.Http\.|Entity))")]
    private static partial Regex Referenced();
}
