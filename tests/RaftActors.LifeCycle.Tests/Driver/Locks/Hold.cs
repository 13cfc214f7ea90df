namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>A lock or lease that a caller has got, and has not released.</summary>
/// <param name="Process">Where the caller runs.</param>
/// <param name="Name">The lock.</param>
/// <param name="Token">Its fencing token.</param>
/// <param name="IsHeld">What the product says.</param>
/// <param name="Lost">Cancelled when the product reports its loss.</param>
internal sealed record Hold(NodeProcess Process, string Name, long Token, Func<bool> IsHeld, CancellationToken Lost)
{
    /// <summary>Holds exclude each other if the scope of one begins with that of the other.</summary>
    public string Scope { get; init; } = "";

    public bool Excludes(Hold other) => Name == other.Name
        && (Scope.StartsWith(other.Scope, StringComparison.Ordinal) || other.Scope.StartsWith(Scope, StringComparison.Ordinal));

    public override string ToString() => $"'{Name}' {Scope} with token {Token} on {Process.Node}";
}
