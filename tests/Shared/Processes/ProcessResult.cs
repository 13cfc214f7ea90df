using Xunit;

namespace RaftActors.Tests.Shared.Processes;

/// <summary>The exit code of a process, and what it printed.</summary>
internal sealed record ProcessResult(int Code, string Output, string Errors)
{
    public required TestProgram Program { get; init; }

    /// <summary>The output, followed by the errors.</summary>
    public string Text => Output + Errors;

    /// <summary>The lines of the output that are not empty.</summary>
    public string[] Lines => Output.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    public bool Is(int code, string text = "") => Code == code && Text.Contains(text, StringComparison.Ordinal);

    public ProcessResult MustBe(int code, string text = "")
    {
        Assert.True(Is(code, text), $"Expected exit code {code}{(text.Length == 0 ? "" : $" and '{text}'")}, but {this}");
        return this;
    }

    public override string ToString() => $"'{Program}' exited with {Code}:\n{Text}";
}
