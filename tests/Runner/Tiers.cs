namespace RaftActors.Runner;

/// <summary>The tiers that one run can have. A test without the trait <c>Tier</c> is in the full tier.</summary>
internal enum Tiers
{
    Quick,
    Full,
    QuickAndFull,
    Extended,
    FullAndExtended,
    All,
}
