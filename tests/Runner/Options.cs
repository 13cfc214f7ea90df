using System.Globalization;
using RaftActors.Runner.Resuming;
using RaftActors.Runner.Scheduling;

namespace RaftActors.Runner;

/// <summary>The options of <c>./build.sh test</c>, which build.sh describes.</summary>
internal sealed record Options
{
    public string Configuration { get; private init; } = "Release";

    public Tiers Tiers { get; private init; } = Tiers.Quick;

    /// <summary>A part of a project's name.</summary>
    public string Project { get; private init; } = "";

    /// <summary>The names of the projects that the build has left out, because they have no quick test.</summary>
    public string[] Unbuilt { get; private init; } = [];

    public int Jobs { get; private init; } = Environment.ProcessorCount + 1;

    public Shard Shard { get; private init; } = Shard.Whole;

    public ResumeMode Resume { get; private init; }

    public bool Precompiles { get; private init; }

    public bool RecordsTimes { get; private init; }

    /// <summary>Whether the binaries are those of an earlier command.</summary>
    public bool SkipsBuild { get; private init; }

    /// <summary>The filter for <c>dotnet test</c>.</summary>
    public string Filter => string.Join('&', new[] { TierFilter, Expression }.Where(part => part != "").Select(part => $"({part})"));

    /// <summary>The user's own filter.</summary>
    private string Expression { get; init; } = "";

    // A test has the traits of its class too, and the slowest tier counts.
    private string TierFilter => Tiers switch
    {
        Tiers.Quick => "Tier=Quick&Tier!=Full&Tier!=Extended&Tier!=Search",
        Tiers.Full => "(Tier!=Quick|Tier=Full)&Tier!=Extended&Tier!=Search",
        Tiers.QuickAndFull => "Tier!=Extended&Tier!=Search",
        Tiers.Extended => "Tier=Extended&Tier!=Search",
        Tiers.FullAndExtended => "(Tier!=Quick|Tier=Full|Tier=Extended)&Tier!=Search",
        Tiers.Search => "Tier=Search",
        _ => "Tier!=Search",
    };

    /// <param name="arguments">Each is <c>--name=value</c> or <c>--name</c>.</param>
    /// <exception cref="FormatException">An option is wrong. The message is for the user.</exception>
    public static Options Parse(params string[] arguments)
    {
        Options options = arguments.Aggregate(new Options(), With);
        bool isOneTier = options.Tiers is Tiers.Quick or Tiers.Full or Tiers.Extended;
        bool isWhole = options is { Expression: "", Resume: ResumeMode.Off, Shard.Count: 1 };
        return !options.RecordsTimes || (isOneTier && isWhole)
            ? options
            : throw new FormatException("--record-times measures whole projects in one tier. Leave out --all, --filter, --shard and "
                + "--resume, and use --project only with either --rest or --extended.");
    }

    private static Options With(Options options, string argument) => argument.Split('=', 2) switch
    {
        ["--configuration", var value] => options with { Configuration = value },
        ["--tiers", var value] => options with { Tiers = Enum.Parse<Tiers>(value) },
        ["--project", var value] => options with { Project = value },
        ["--unbuilt", var value] => options with { Unbuilt = value.Split(',') },
        ["--filter", var value] => options with { Expression = value },
        ["--jobs", var value] => options with { Jobs = ParseJobs(value) },
        ["--shard", var value] => options with { Shard = Shard.Parse(value) },
        ["--resume"] or ["--resume", "true"] => options with { Resume = ResumeMode.SameSources },
        ["--resume", "any-commit"] => options with { Resume = ResumeMode.AnyCommit },
        ["--precompile"] => options with { Precompiles = true },
        ["--record-times"] => options with { RecordsTimes = true },
        ["--no-build"] => options with { SkipsBuild = true },
        _ => throw new FormatException($"{argument} is not allowed. See ./build.sh test --help."),
    };

    private static int ParseJobs(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out int jobs) && jobs >= 1
        ? jobs
        : throw new FormatException($"--jobs={text} is not allowed. It is the number of projects that run at once, 1 or more.");
}
