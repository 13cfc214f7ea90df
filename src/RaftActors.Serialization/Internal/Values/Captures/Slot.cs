namespace RaftActors.Internal.Values.Captures;

/// <summary>How a <see cref="GraphCapture"/> has reached a value.</summary>
internal enum Slot
{
    /// <summary>By a reference that may be part of a cycle.</summary>
    Field,

    /// <summary>By a reference in a collection that is visited only once.</summary>
    Item,

    /// <summary>It is a struct, and was saved with its holder.</summary>
    Struct,
}
