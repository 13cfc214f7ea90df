namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Replaces a text that occurs exactly once in a file. The path is relative to <c>src</c>.</summary>
internal sealed record SourceEdit(string Path, string Original, string Replacement)
{
    public string ApplyTo(string source)
    {
        int count = source.AsSpan().Count(Original);
        Assert.True(count == 1, $"src/{Path} has '{Original}' {count} times instead of once. Adapt the mutant.");
        return source.Replace(Original, Replacement, StringComparison.Ordinal);
    }
}
