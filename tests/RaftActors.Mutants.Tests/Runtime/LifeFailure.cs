namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>What the life-cycle program prints about a failed life. The second line starts with the broken rule and a colon.</summary>
internal sealed record LifeFailure(string Report)
{
    public string Rule => Message.Split(": ")[0];

    private string Message => Report.Split('\n')[1].TrimStart();

    public bool Breaks(string rule) => Message.StartsWith($"{rule}:", StringComparison.Ordinal);

    public override string ToString() => Report;
}
