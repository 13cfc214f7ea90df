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
        Options.Where(o => o.Option.ValueType != typeof(string) && o.Option.ValueType != typeof(string[])),
        o => MustSay($@"{o.Option.Name} must be \w.*, not '{value}'", [.. o.Words, $"{o.Option.Name}={value}"]));

    [Fact]
    public void Missing_value_must_be_refused() => Assert.All(Options.Where(o => o.Option.ValueType != typeof(bool)), o =>
    {
        string name = o.Option.Name;
        string[][] endings = [[name], [name, "1", name], [name, name]];
        Assert.All(endings, ending => MustSay($@"{name} needs a value\. \S", [.. o.Words, .. ending]));
    });

    [Fact]
    public void Repeated_value_must_be_refused() => Assert.All(Options.Where(o => !o.Option.ValueType.IsArray), o =>
    {
        (string first, string second) = o.Option.ValueType == typeof(bool) ? ("true", "false") : ("1", "2");
        string given = o.Option.Name == "--connection" ? "several" : $"'{first}' and '{second}'";
        MustSay($@"{o.Option.Name} takes one value, not {given}\. \S", [.. o.Words, o.Option.Name, first, o.Option.Name, second]);
    });

    [Fact]
    public void Missing_or_repeated_argument_must_be_refused() => Assert.All(Commands, c => Assert.All(c.Command.Arguments, argument =>
    {
        // ValueCheck converts no arguments.
        Assert.Equal(typeof(string), argument.ValueType);
        MustSay($@"<{argument.Name}> takes one value, not 'a' and 'b'\. \S", [.. c.Words, "a", "b"]);
        if (argument.Arity.MinimumNumberOfValues > 0)
        {
            MustSay($@"<{argument.Name}> needs a value\. \S", c.Words);
        }
    }));

    [Fact]
    public void Command_without_its_required_options_must_be_refused() =>
        Assert.All(Options.Where(o => o.Option.Required), o => MustSay("--[a-z]", o.Words));

    [Theory]
    [InlineData("--top must be one of events, bytes, not '9'", "persistence", "ids", "--top", "9")]
    [InlineData("--kind must be voter, learner or log-only, not 'x'", "members", "add", "--kind", "x")]
    [InlineData("--members must be STREAM=ID.*, not 'a=x'", "restore", "--members", "a=x")]
    [InlineData("--members must be node ids.*, not '99999999999'", "sqlite", "import", "--members", "99999999999")]
    [InlineData("--config needs a value", "status", "--config", "")]
    public void Value_of_the_wrong_form_must_be_refused(string pattern, params string[] args) => MustSay(pattern, args);

    [Theory]
    [InlineData("--version")]
    [InlineData("journal verify --help")]
    [InlineData("status --timeout 30s --help")]
    [InlineData("status --nodes a:1 b:1 --nodes c:1 --json --json --timeout=0.5")]
    [InlineData("persistence ids --prefix=--json --top bytes --json=false")]
    public void Unusual_command_line_must_be_accepted(string line) =>
        Assert.Empty(ValueCheck.Parse(Program.CreateRoot, line.Split(' ')).Errors);

    private static void MustSay(string pattern, string[] args) =>
        Assert.Matches(pattern, string.Join('\n', ValueCheck.Parse(Program.CreateRoot, args).Errors));

    private static IEnumerable<(string[], Command)> Below(Command parent, string[] words) =>
        parent.Subcommands.SelectMany(command => Below(command, [.. words, command.Name]).Prepend(([.. words, command.Name], command)));
}
