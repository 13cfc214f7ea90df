namespace RaftActors;

/// <summary>
/// Declares that a type no longer has a property or field, so that its stored values are discarded. Without this, a node mistakes the
/// member for one that a newer version has added, and pauses.
/// </summary>
/// <param name="name">The name of the removed member.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true)]
public sealed class RemovedMemberAttribute(string name) : Attribute
{
    /// <summary>The name of the removed member.</summary>
    public string Name { get; } = name;
}
