namespace RaftActors.Runner;

/// <summary>The tiers of a run. A test without the trait <c>Tier</c> is in the full tier; of several traits, the slowest counts.</summary>
[Flags]
internal enum Tiers
{
    None = 0,
    Quick = 1,
    Full = 2,
    Extended = 4,
    QuickAndFull = Quick | Full,
    FullAndExtended = Full | Extended,
    All = Quick | Full | Extended,

    /// <summary>Looks for new defects with fresh seeds. It need not be green, so no run combines it with a tier.</summary>
    Search = 8,
}
