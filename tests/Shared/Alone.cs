using Xunit;

namespace RaftActors.Tests.Shared;

/// <summary>
/// Nothing else runs in the process meanwhile. For tests that look at the heap, or fill it so that a collection takes as long as the
/// election timeouts of other tests.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}
