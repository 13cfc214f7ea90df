namespace RaftActors.Internal.Values.Graphs;

/// <summary>What writing a value has revealed about it.</summary>
[Flags]
internal enum ValueTraits
{
    None = 0,

    /// <summary>Its types alone do not guarantee that it can be read: it has shared references, or reading runs application code.</summary>
    NeedsReadBack = 1,

    /// <summary>It holds a local <see cref="DateTime"/>, which the old format converts to each reader's time zone.</summary>
    HasLocalTime = 2,

    /// <summary>Writing it has run <c>[OnSerializing]</c> callbacks.</summary>
    IsPacked = 4,
}
