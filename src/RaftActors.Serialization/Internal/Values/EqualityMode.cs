namespace RaftActors.Internal.Values;

/// <summary>What two encoded values must have in common to count as equal. The order of a hash table never counts.</summary>
internal enum EqualityMode
{
    /// <summary>Content, types, comparers and the number of shared references.</summary>
    Exact,

    /// <summary>
    /// Like <see cref="Exact"/>, but ordinal sorting counts as default sorting, because the old snapshot format does not keep it.
    /// </summary>
    ExceptOrdinalOrder,

    /// <summary>Content, and the simple names of the application's types.</summary>
    Content,
}
