using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka.Actor;

namespace RaftActors.Internal.Values;

/// <summary>
/// Initializes the members that stored data lacks, because they were added later or are excluded. Their initializers are compiled into
/// the constructors, so one constructor runs, and the stored members are then put back.
/// </summary>
internal sealed class MissingMembers
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly ObjectShape _shape;
    private readonly ConstructorInfo? _constructor;
    private readonly (int Member, object? Default)[] _parameters;
    private readonly MethodInfo[] _callbacks;

    public MissingMembers(ObjectShape shape)
    {
        _shape = shape;
        _constructor = shape.Type.GetConstructors(Any)
            .Where(c => c.GetParameters() is not [{ } only] || only.ParameterType != shape.Type)
            .OrderBy(c => c.GetParameters().Count(p => MemberFor(p) < 0 && !p.HasDefaultValue))
            .ThenByDescending(c => c.GetParameters().Length)
            .ThenBy(c => c.MetadataToken)
            .FirstOrDefault();
        _parameters = [.. _constructor?.GetParameters().Select(p => (MemberFor(p), p.HasDefaultValue ? p.DefaultValue : null)) ?? []];
        _callbacks = [.. shape.Type.GetMethods(Any).Where(m => m.IsDefined(typeof(OnDeserializedAttribute)))];
    }

    /// <param name="instance">The object, with the members that were found.</param>
    /// <param name="found">Those members.</param>
    /// <param name="items">The content of the collection that the type derives from.</param>
    /// <param name="reader">The decoding that the object is part of.</param>
    public void Supply(object instance, FoundMembers found, object? items, ValueReader reader)
    {
        // A struct is copied into its owner at once. A class can wait until the objects that it refers to are complete.
        if (reader.References == 0 || _shape.Type.IsValueType)
        {
            Supply(instance, found, items, reader.System);
        }
        else
        {
            reader.Defer(() => Supply(instance, found, items, reader.System));
        }
    }

    private void Supply(object instance, FoundMembers found, object? items, ExtendedActorSystem system)
    {
        bool isIncomplete = found.Count < _shape.Members.Length || _shape.HasIgnored;
        if (isIncomplete)
        {
            Initialize(instance, found, system);
        }

        _shape.Collection?.Copy(items ?? _shape.Collection.Create(null), instance);
        foreach (MethodInfo callback in isIncomplete ? _callbacks : [])
        {
            callback.Invoke(instance, BindingFlags.DoNotWrapExceptions, null, new object?[callback.GetParameters().Length], null);
        }
    }

    private void Initialize(object instance, FoundMembers found, ExtendedActorSystem system)
    {
        object?[] stored = [.. _shape.Members.Select(m => m.Field.GetValue(instance))];
        object?[] arguments = [.. _parameters.Select(p => p.Member >= 0 && found.Has(p.Member) ? stored[p.Member] : p.Default)];
        Construct(instance, arguments);

        // An initializer such as Guid.NewGuid() would give each member of the stream another value. A second run reveals it.
        object? second = null;
        foreach ((int index, StoredMember member) in _shape.Members.Index())
        {
            if (!found.Has(index))
            {
                second ??= Construct(RuntimeHelpers.GetUninitializedObject(_shape.Type), arguments);
                object? initial = member.Field.GetValue(instance);
                if (!IsClockReading(initial) && ValueFormat.AreEqual(initial, member.Field.GetValue(second), system))
                {
                    continue;
                }
            }

            member.Field.SetValue(instance, stored[index]);
        }
    }

    // Two readings of a clock can be equal, so only the constants of these types are trusted.
    private static bool IsClockReading(object? value) => value switch
    {
        DateTime time => time != DateTime.MaxValue && time != DateTime.UnixEpoch && time != default,
        DateTimeOffset time => time != DateTimeOffset.MaxValue && time != DateTimeOffset.UnixEpoch && time != default,
        DateOnly day => day != DateOnly.MaxValue && day != default,
        _ => false,
    };

    private object Construct(object instance, object?[] arguments)
    {
        try
        {
            _constructor?.Invoke(instance, arguments);
        }
        catch (TargetInvocationException)
        {
            // Today's validation may reject yesterday's data, which is committed nevertheless. Initializers run before the body.
        }

        return instance;
    }

    private int MemberFor(ParameterInfo parameter) => Array.FindIndex(_shape.Members, m =>
        string.Equals(m.Name, StoredMember.NameOf(parameter.Name ?? string.Empty), StringComparison.Ordinal)
        && parameter.ParameterType.IsAssignableFrom(m.Field.FieldType));
}
