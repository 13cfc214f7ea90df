using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace RaftActors.Node.Commands;

/// <summary>What values of options must be like.</summary>
internal static class OptionRules
{
    /// <summary>For <see cref="RaftAdmin"/>: the name of the first node that answers.</summary>
    public const string AnySystem = "*";

    private const int MaxSeconds = 86_400;

    // The options and arguments that name a file or folder in any command.
    private static readonly string[] Paths =
        ["--config", "--data-path", "--file", "--from", "--out", "--save", "--sql", "--state", "--verify", "directory"];

    /// <summary>Null, and the messages, if the command line is wrong.</summary>
    public static ParseResult? Parse(Command root, string[] args, out string[] errors)
    {
        try
        {
            ParseResult parsed = root.Parse(args);

            // --help works whatever else is wrong.
            IEnumerable<SymbolResult> given = parsed.Action is { ClearsParseErrors: true } ? [] : parsed.CommandResult.Children;
            errors = [.. given.Select(result => ProblemOf(result, args)).OfType<string>(), .. parsed.Errors.Select(e => e.Message)];
            return errors.Length == 0 ? parsed : null;
        }
        catch (InvalidOperationException e)
        {
            // A validator has read a value that is missing, repeated or of another type. The message is the parser's.
            errors = [e.Message];
            return null;
        }
    }

    /// <summary>Limits an option's value. The message has <paramref name="allowed"/> after "must be".</summary>
    public static void MustBe<T>(Option<T> option, string allowed, Func<T, bool> holds) => option.Validators.Add(result =>
    {
        string given = string.Join(" and ", result.Tokens.Select(token => $"'{token.Value}'"));
        Require(result, result.Implicit || Holds(result, holds), $"{option.Name} must be {allowed}, not {given}.");
    });

    /// <summary>Makes the command line a wrong one, with this message, unless the condition holds.</summary>
    public static void Require(OptionResult result, bool holds, string message)
    {
        if (!holds)
        {
            result.AddError(message);
        }
    }

    /// <summary>The options with which another command reaches the same nodes, each after a space.</summary>
    public static string ToReach(string system, string? config) => (system == AnySystem ? "" : $" --system {system}")
        + (config is null ? "" : config.Contains(' ', StringComparison.Ordinal) ? $" --config \"{config}\"" : $" --config {config}");

    /// <summary>True for host:port, and for akka.tcp://system@host:port.</summary>
    public static bool IsAddress(string text) =>
        Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"akka.tcp://any@{text}", UriKind.Absolute, out Uri? address)
        && address is { Host.Length: > 0, Port: > 0, AbsolutePath: "" or "/" };

    /// <summary>Every value, of several with commas between them each, must be the address of a node.</summary>
    public static void MustBeAddresses(Option option) => option.Validators.Add(r =>
    {
        foreach (string text in r.Tokens.SelectMany(t => t.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)))
        {
            Require(r, IsAddress(text), $"{option.Name}: '{text}' is not the address of a node; write host:port, such as 10.0.0.1:4001.");
        }
    });

    /// <summary>True for node ids with commas between them.</summary>
    public static bool AreIds(string? text) => text?.Split(',').All(id => uint.TryParse(id, CultureInfo.InvariantCulture, out _)) == true;

    /// <summary>An option in seconds, up to a day.</summary>
    public static Option<double> Seconds(string name, string description, double byDefault, bool mayBeNone = false)
    {
        Option<double> option = new(name) { Description = description, DefaultValueFactory = _ => byDefault };
        MustBe(
            option,
            $"a number of seconds {(mayBeNone ? "from" : "above")} 0, up to {MaxSeconds}",
            seconds => seconds <= MaxSeconds && (seconds > 0 || (mayBeNone && seconds == 0)));
        return option;
    }

    /// <summary><c>--timeout</c>.</summary>
    public static Option<double> Timeout(string description, double byDefault) => Seconds("--timeout", description, byDefault);

    /// <summary>Zero if the option was left out: its default is too long a wait for a node that is down.</summary>
    public static TimeSpan GivenTimeout(ParseResult parsed, Option<double> timeout) =>
        parsed.GetResult(timeout) is { Implicit: false } ? TimeSpan.FromSeconds(parsed.GetValue(timeout)) : TimeSpan.Zero;

    public static Option<string?> TlsConfig() =>
        new("--config") { Description = "Take TLS from this HOCON file or appsettings.json. Raft__Secret is read too." };

    public static Option<string> SystemName() =>
        new("--system") { Description = "Refuse nodes whose ActorSystem has another name.", DefaultValueFactory = _ => AnySystem };

    private static bool Holds<T>(OptionResult result, Func<T, bool> holds)
    {
        try
        {
            return holds(result.GetValueOrDefault<T>());
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>What the parser accepts, although a command would then work on the wrong file or value.</summary>
    private static string? ProblemOf(SymbolResult result, string[] args)
    {
        string[] values = [.. result.Tokens.Select(token => token.Value)];
        Option? option = (result as OptionResult)?.Option;
        string? name = option?.Name ?? (result as ArgumentResult)?.Argument.Name;
        bool lacksValue = result is OptionResult given && given.Option.ValueType != typeof(bool)
            && (values.Length < given.IdentifierTokenCount || values.Any(IsNextOption));
        if (lacksValue || (values.Contains("") && Paths.Contains(name)))
        {
            return $"{name} needs a value.";
        }

        // The parser takes any number for a member of an enum.
        return option is not null && (Nullable.GetUnderlyingType(option.ValueType) ?? option.ValueType) is { IsEnum: true } type
            && values.Except(Enum.GetNames(type), StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } other
                ? $"{name} must be one of {string.Join(", ", Enum.GetNames(type)).ToLowerInvariant()}, not '{other}'."
                : null;

        // The parser takes any word after an option for its value. The name of an option can be written as --id=--json.
        bool IsNextOption(string value) =>
            ((CommandResult)result.Parent!).Command.Options.Any(next => next.Name == value) && !args.Contains($"{name}={value}");
    }
}
