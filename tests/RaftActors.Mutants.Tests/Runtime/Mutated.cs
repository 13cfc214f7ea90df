namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>The tests of this collection run one after the other, and share one <see cref="MutatedProduct"/>.</summary>
[CollectionDefinition(Name)]
public sealed class Mutated : ICollectionFixture<MutatedProduct>
{
    public const string Name = "mutated product";
}
