namespace RaftActors.Internal.Values.Shapes;

/// <summary>The values of one <see cref="DefinedShape"/>.</summary>
internal interface IDefinitions
{
    string NameOf(object value);

    bool IsImmutable(object value);

    /// <summary>Null for a value that is the same on every machine.</summary>
    /// <exception cref="NotSupportedException">Another machine could not recreate the value.</exception>
    string? Define(object value);

    /// <summary>An immutable value. Data of release 0.3.0 has no definitions.</summary>
    /// <exception cref="NewerVersionNeededException">This machine lacks what the value needs.</exception>
    object Resolve(string name, string? definition);
}
