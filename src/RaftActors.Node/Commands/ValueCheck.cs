using System.CommandLine;
using System.CommandLine.Parsing;

namespace RaftActors.Node.Commands;

/// <summary>Finds the values on a command line that are missing, repeated, not of their option's type, or against its rule.</summary>
/// <remarks>The parser throws if a validator reads such a value, and its own messages name .NET types.</remarks>
internal static class ValueCheck
{
    // The options that name a file or folder in any command. An empty value counts as missing.
    private static readonly string[] Paths =
        ["--config", "--data-path", "--file", "--from", "--out", "--save", "--sql", "--state", "--verify"];

    /// <summary>Parses without validators first, and again with them if all values can be read.</summary>
    public static (ParseResult Parsed, string[] Errors) Parse(Func<Command> createRoot, string[] args)
    {
        Command root = createRoot();
        RemoveValidators(root);
        ParseResult parsed = root.Parse(args);

        // --help works whatever else is wrong.
        if (parsed.Action is not { ClearsParseErrors: true })
        {
            string?[] problems =
            [
                .. parsed.CommandResult.Children.OfType<OptionResult>().Where(r => !r.Implicit).Select(r => ProblemOf(r, args)),
                .. parsed.CommandResult.Command.Arguments.Select(argument => ProblemOf(argument, parsed)),
            ];
            if (problems.OfType<string>().ToArray() is [_, ..] errors)
            {
                return (parsed, errors);
            }

            parsed = createRoot().Parse(args);
        }

        return (parsed, [.. parsed.Errors.Select(error => error.Message)]);
    }

    private static void RemoveValidators(Command parent)
    {
        foreach (Command command in parent.Subcommands)
        {
            command.Validators.Clear();
            command.Options.ToList().ForEach(option => option.Validators.Clear());
            RemoveValidators(command);
        }
    }

    private static string? ProblemOf(OptionResult result, string[] args)
    {
        Option option = result.Option;
        string[] values = [.. result.Tokens.Select(token => token.Value)];
        string? allowed = OptionRules.RuleOf(option)?.Allowed ?? AllowedFor(option.ValueType);
        string hint = allowed is null ? $"{option.Description}" : $"It must be {allowed}.";
        if (option.ValueType == typeof(bool))
        {
            // The parser takes the "no" of --json=no for an argument of the command.
            if (args.Select(word => word.Split(['=', ':'], 2))
                .FirstOrDefault(parts => parts is [var name, var value] && name == option.Name && !bool.TryParse(value, out _)) is { } pair)
            {
                return $"{option.Name} must be {allowed}, not '{pair[1]}'.";
            }
        }
        else if (values.Length < result.IdentifierTokenCount || values.Any(IsNextOption)
            || (values.Contains("") && Paths.Contains(option.Name)))
        {
            return $"{option.Name} needs a value. {hint}";
        }

        // A connection string may hold a password.
        string given = option.Name == "--connection" ? "several" : Quote(values);
        return values.Length > option.Arity.MaximumNumberOfValues ? $"{option.Name} takes one value, not {given}. {hint}"
            : IsAllowed(result) ? null
            : $"{option.Name} must be {allowed}, not {given}.";

        // The parser takes any word after an option for its value. One that looks like an option can be written as --id=--json.
        bool IsNextOption(string value) =>
            ((CommandResult)result.Parent!).Command.Options.Any(o => o.Name == value) && !args.Contains($"{option.Name}={value}");
    }

    private static string? ProblemOf(Argument argument, ParseResult parsed)
    {
        string[] values = [.. parsed.GetResult(argument)?.Tokens.Select(token => token.Value) ?? [], .. parsed.UnmatchedTokens];

        // A word with a dash is a misspelt option, which is reported as such later.
        return values is [] or [""] && argument.Arity.MinimumNumberOfValues > 0 ? $"<{argument.Name}> needs a value. {argument.Description}"
            : values.Length > argument.Arity.MaximumNumberOfValues && !values.Any(value => value.StartsWith('-'))
                ? $"<{argument.Name}> takes one value, not {Quote(values)}. {argument.Description}"
            : null;
    }

    private static string Quote(string[] values) => string.Join(" and ", values.Select(value => $"'{value}'"));

    private static bool IsAllowed(OptionResult result)
    {
        try
        {
            object? value = result.GetValueOrDefault<object?>();
            return OptionRules.RuleOf(result.Option)?.Holds(value) ?? (value is not Enum || Enum.IsDefined(value.GetType(), value));
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>The values of a type in words; null for text.</summary>
    private static string? AllowedFor(Type type) =>
        (type.GetElementType() ?? Nullable.GetUnderlyingType(type)) is { } single ? AllowedFor(single)
        : type.IsEnum ? $"one of {string.Join(", ", Enum.GetNames(type)).ToLowerInvariant()}"
        : Type.GetTypeCode(type) switch
        {
            TypeCode.Boolean => "true, false or without a value",
            TypeCode.Int32 => $"a whole number up to {int.MaxValue}",
            TypeCode.Int64 => $"a whole number up to {long.MaxValue}",
            TypeCode.UInt32 => $"a whole number from 0 to {uint.MaxValue}",
            TypeCode.UInt64 => $"a whole number from 0 to {ulong.MaxValue}",
            TypeCode.Double => "a number",
            _ => null,
        };
}
