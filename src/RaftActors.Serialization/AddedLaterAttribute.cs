namespace RaftActors;

/// <summary>
/// Declares that a deployed build lacks this property, field, type or enum value, and that the application can do without it until its own
/// deployment is finalized. <c>StateMachineCheck</c> asks for the declaration. After the finalization it has no effect.
/// </summary>
/// <remarks>
/// Until then, such a member is left out of a command, which would otherwise be refused. Every member of the stream applies the command
/// with the value that old data gets: that of the initializer, or the parameter's default. A command that holds a new type or enum value
/// is refused all the same, and nothing is ever left out of a snapshot.
/// </remarks>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface
    | AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter,
    Inherited = false)]
public sealed class AddedLaterAttribute : Attribute;
