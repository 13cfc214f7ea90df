using System.CommandLine;
using RaftActors.Internal.Configuration;

namespace RaftActors.Node.Backups;

/// <summary>An option that takes a <see cref="MomentText"/>.</summary>
internal sealed class MomentOption
{
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;

    public MomentOption(string name, string description)
    {
        // Several words, so that the time needs no quotes.
        Option = new(name) { Description = description, HelpName = "time", AllowMultipleArgumentsPerToken = true };
        Option.Validators.Add(result =>
        {
            if (MomentText.Parse(string.Join(' ', result.Tokens.Select(token => token.Value)), _now, out string problem) is null)
            {
                result.AddError($"{name}: {TerminalText.Clean(problem)}");
            }
        });
    }

    public Option<string[]> Option { get; }

    /// <summary>In Unix milliseconds; null without the option.</summary>
    public long? Read(ParseResult parsed) =>
        TextIn(parsed) is { } text ? MomentText.Parse(text, _now, out _)?.ToUnixTimeMilliseconds() : null;

    /// <inheritdoc cref="MomentText.IsRelative"/>
    public bool IsRelative(ParseResult parsed) => TextIn(parsed) is { } text && MomentText.IsRelative(text);

    private string? TextIn(ParseResult parsed) => parsed.GetValue(Option) is [_, ..] words ? string.Join(' ', words) : null;
}
