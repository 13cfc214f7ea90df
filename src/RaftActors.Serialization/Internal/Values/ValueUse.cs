namespace RaftActors.Internal.Values;

/// <summary>What a value is encoded for.</summary>
internal enum ValueUse
{
    /// <summary>A command or query: every member must be able to resolve its types.</summary>
    Request,

    /// <summary>A result or answer: the caller says which type it expects, and may ignore members that it does not know.</summary>
    Reply,

    /// <summary>A snapshot: like a request, with a higher size limit.</summary>
    State,

    /// <summary>A digest, whose bytes are never decoded; or the decoding of a value that was just written, to compare it.</summary>
    Comparison,

    /// <summary>Like a digest, but a value of a type that is refused counts as null.</summary>
    StorableParts,
}
