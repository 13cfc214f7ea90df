using System.CommandLine;

namespace RaftActors.Node.Output;

/// <summary>The options <c>--json</c> and <c>--table</c>. Without them, a terminal gets a table, and a pipe or a file gets JSON.</summary>
internal sealed class FormatOptions
{
    public Option<bool> Json { get; } = new("--json") { Description = "Print JSON on a terminal too." };

    public Option<bool> Table { get; } = new("--table") { Description = "Print a table into a pipe or a file too." };

    public bool IsJson(ParseResult parsed) => parsed.GetValue(Json) || (Console.IsOutputRedirected && !parsed.GetValue(Table));
}
