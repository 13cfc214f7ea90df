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

    /// <summary>A digest: the bytes are never decoded.</summary>
    Comparison,
}
