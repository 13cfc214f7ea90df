using System.CommandLine;
using RaftActors.Node.Commands;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Values that cannot be read, for every option and argument of every command.</summary>
public sealed class WrongValuesSpec
{
    private static readonly (string[] Words, Command Command)[] Commands = [.. Below(Program.CreateRoot(), [])];

    private static readonly (string[] Words, Option Option)[] Options =
        [.. Commands.SelectMany(c => c.Command.Options.Select(option => (c.Words, option)))];

    [Fact]
    public async Task Tool_must_exit_with_2_and_say_what_is_allowed() =>
        (await Tool.RunAsync("status", "--timeout", "30s"))
            .MustBe(ExitCode.Usage, "--timeout must be a number of seconds above 0, up to 86400, not '30s'.");

    [Theory]
    [InlineData("30s")]
    [InlineData("99999999999999999999")]
    [InlineData("-99999999999999999999")]
    [InlineData("1e999")]
    public void Value_of_another_type_must_be_refused(string value) => Assert.All(
        Options.Where(o => !Array.Exists([typeof(string), typeof(string[]), typeof(bool)], type => type == o.Option.ValueType)),
        o => MustName(o.Option, [.. o.Words, $"{o.Option.Name}={value}"]));

    [Fact]
    public void Missing_value_must_be_refused() => Assert.All(Options.Where(o => o.Option.ValueType != typeof(bool)), o =>
    {
        MustName(o.Option, [.. o.Words, o.Option.Name]);
        MustName(o.Option, [.. o.Words, o.Option.Name, o.Option.Name]);
        MustName(o.Option, [.. o.Words, o.Option.Name, "1", o.Option.Name]);
    });

    [Fact]
    public void Repeated_value_must_be_refused() => Assert.All(Options.Where(o => !o.Option.ValueType.IsArray), o =>
    {
        string value = o.Option.ValueType == typeof(bool) ? "true" : "1";
        MustName(o.Option, [.. o.Words, o.Option.Name, value, o.Option.Name, value]);
    });

    [Fact]
    public void Missing_or_repeated_argument_must_be_refused() => Assert.All(Commands, c => Assert.All(c.Command.Arguments, argument =>
    {
        MustSay("'b'", [.. c.Words, "a", "b"]);
        if (argument.Arity.MinimumNumberOfValues > 0)
        {
            MustSay("missing", c.Words);
        }
    }));

    [Fact]
    public void Repeated_connection_string_must_not_be_shown() => Assert.DoesNotContain(
        "hunter2",
        ErrorsOf(Program.CreateRoot(), ["persistence", "import", "--connection", "Password=hunter2", "--connection", "Password=hunter2"]),
        StringComparison.Ordinal);

    [Fact]
    public void Command_without_its_required_options_must_be_refused() =>
        Assert.All(Options.Where(o => o.Option.Required), o => MustSay("--[a-z]", o.Words));

    [Theory]
    [InlineData("--top must be one of events, bytes, not '9'", "persistence", "ids", "--top", "9")]
    [InlineData("--kind must be voter, learner or log-only, not 'x'", "members", "add", "--stream", "s", "--kind", "x")]
    [InlineData("--members must be STREAM=ID.*, not 'a=x'", "restore", "--members", "a=x")]
    [InlineData("--members must be node ids.*, not '99999999999'", "sqlite", "import", "--members", "99999999999")]
    [InlineData("--config needs a value", "status", "--config", "")]
    [InlineData("--out needs a value", "backup", "--node", "a:1", "--out", "--all-streams")]
    [InlineData("directory needs a value", "journal", "verify", "")]
    [InlineData("'no'", "status", "--json=no")]
    [InlineData("'x' for option '--last-index'", "bootstrap", "--last-index", "x")]
    public void Value_of_the_wrong_form_must_be_refused(string pattern, params string[] args) => MustSay(pattern, args);

    [Theory]
    [InlineData("--version")]
    [InlineData("journal verify --help")]
    [InlineData("status --timeout 30s --help")]
    [InlineData("status --nodes a:1 b:1 --nodes c:1 --json --json --timeout=0.5")]
    [InlineData("persistence ids --prefix=--json --top bytes --json=false")]
    public void Unusual_command_line_must_be_accepted(string line) =>
        Assert.NotNull(OptionRules.Parse(Program.CreateRoot(), line.Split(' '), out _));

    private static void MustSay(string pattern, string[] args) => Assert.Matches(pattern, ErrorsOf(Program.CreateRoot(), args));

    /// <summary>A command's own rule, such as for options that belong together, is reported before any error of a single option.</summary>
    private static void MustName(Option option, string[] args)
    {
        Command root = Program.CreateRoot();
        _ = ErrorsOf(root, args);
        foreach ((_, Command command) in Below(root, []))
        {
            command.Validators.Clear();
        }

        Assert.Contains(option.Name, ErrorsOf(root, args), StringComparison.Ordinal);
    }

    private static string ErrorsOf(Command root, string[] args)
    {
        Assert.Null(OptionRules.Parse(root, args, out string[] errors));
        return string.Join('\n', errors);
    }

    private static IEnumerable<(string[], Command)> Below(Command parent, string[] words) =>
        parent.Subcommands.SelectMany(command => Below(command, [.. words, command.Name]).Prepend(([.. words, command.Name], command)));
}
