namespace RaftActors.Internal.Values;

/// <summary>What two values must have in common. The order of a hash table never counts.</summary>
internal enum Likeness
{
    /// <summary>Content, types, comparers and the number of shared references.</summary>
    Exact,

    /// <summary>The same, but ordinal sorting counts as default sorting. Snapshots in the old format have always lost it.</summary>
    ExceptOrdinalOrder,

    /// <summary>Content, and the simple names of the application's types.</summary>
    Content,
}
