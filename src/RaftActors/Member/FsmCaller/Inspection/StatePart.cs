using System.Collections;
using System.Reflection;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>A field of one object, or without an owner a static one. The path is the same for all objects of the class.</summary>
internal sealed record StatePart(string Path, StatePart? Parent, object? Owner, FieldInfo Field, object? Value)
{
    /// <summary>It is reached through a static field.</summary>
    public bool IsStatic => Parent?.IsStatic ?? Owner is null;

    public bool IsDictionary => Containers.ContentOf(Value) is IDictionary;

    // The compiler puts the name of a property or a constructor's parameter in angle brackets, and names closures that way too.
    public string Name =>
        $"{(Field.DeclaringType is { Name: ['<', ..], DeclaringType: { } outer } ? outer : Field.DeclaringType!).Name}."
        + Field.Name.TrimStart('<').Split('>')[0];
}
