using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace RaftActors.Node.Commands;

/// <summary>What values of options must be like.</summary>
internal static class OptionRules
{
    /// <summary>For <see cref="RaftAdmin"/>: the name of the first node that answers.</summary>
    public const string AnySystem = "*";

    private const int MaxSeconds = 86_400;

    private static readonly ConditionalWeakTable<Option, Rule> Rules = [];

    /// <summary>Limits an option's value. <c>ValueCheck</c> enforces it, and puts <paramref name="allowed"/> after "must be".</summary>
    public static void MustBe<T>(Option<T> option, string allowed, Func<T, bool> holds) =>
        Rules.Add(option, new(allowed, value => holds((T)value!)));

    /// <summary>Null for an option that only its type limits.</summary>
    public static Rule? RuleOf(Option option) => Rules.TryGetValue(option, out Rule? rule) ? rule : null;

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

    public sealed record Rule(string Allowed, Func<object?, bool> Holds);
}
