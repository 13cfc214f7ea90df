namespace RaftActors;

/// <summary>Declares the earlier name of a type, property, field or enum value, so that stored data stays readable.</summary>
/// <param name="name">The earlier name. A type needs its earlier namespace only if the name alone is ambiguous.</param>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface
    | AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter,
    AllowMultiple = true,
    Inherited = false)]
public sealed class FormerNameAttribute(string name) : Attribute
{
    /// <summary>The earlier name.</summary>
    public string Name { get; } = name;
}
