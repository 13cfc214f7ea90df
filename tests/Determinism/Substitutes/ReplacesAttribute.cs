namespace RaftActors.Determinism.Substitutes;

/// <summary>
/// The public methods of this class replace the methods and accessors of these types that have the same name and parameters. The
/// instance comes first, and so do the type's own type parameters. <c>NewX</c> replaces a constructor of <c>X</c>.
/// </summary>
/// <param name="types">Types, or the full names of types that this assembly does not reference.</param>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ReplacesAttribute(params object[] types) : Attribute
{
    public IEnumerable<string> Names => types.Select(type => (type as Type)?.FullName ?? (string)type);
}
