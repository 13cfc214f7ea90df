namespace RaftActors.Internal.Values;

/// <summary>What two encoded values must have in common to count as equal. The order of a hash table never counts.</summary>
internal enum EqualityMode
{
    /// <summary>
    /// The values must agree in their content, their types, the comparers of their collections and the number of shared references.
    /// </summary>
    Exact,

    /// <summary>
    /// The values must agree in content, types, comparers and shared references, but ordinal sorting counts as default sorting, because the
    /// old snapshot format does not keep it.
    /// </summary>
    ExceptOrdinalOrder,

    /// <summary>
    /// The values must agree only in their content and in the simple names of the application's types. Digests of states use this mode.
    /// </summary>
    Content,
}
