namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>The most urgent problem of a cluster, and the operator's next step. A new diagnosis follows that step.</summary>
/// <param name="Problem">What is wrong.</param>
internal sealed record Diagnosis(string Problem)
{
    /// <summary>What to check or do by hand, before the command or in its place.</summary>
    public string? First { get; init; }

    /// <summary>Ready to paste. One that can lose data only shows what it would do, and asks for a confirmation.</summary>
    public string? Command { get; init; }

    /// <summary>What the step may lose; null for nothing.</summary>
    public string? Loses { get; init; }

    /// <summary>Another command that works, but loses more.</summary>
    public string? Worse { get; init; }

    /// <summary>Safe to print.</summary>
    public IEnumerable<string> Lines()
    {
        string?[] lines =
        [
            $"Problem:  {Problem}",
            First is null ? null : $"{(Command is null ? "Next: " : "First:")}    {First}",
            Command is null ? null : $"Next:     {Command}",
            Command is null && Loses is null ? null : $"May lose: {Loses ?? "nothing."}",
            Worse is null ? null : $"Or, losing more: {Worse}",
        ];
        return lines.OfType<string>().Select(TerminalText.Clean);
    }
}
