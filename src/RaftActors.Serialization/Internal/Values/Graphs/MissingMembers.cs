using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// Initializes the members that stored data lacks, because they were added later or are excluded. Their initializers are compiled into
/// the constructors, so one constructor runs, and the stored members are then put back. The type's <see cref="Callbacks"/> follow.
/// </summary>
internal sealed class MissingMembers
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly ObjectShape _shape;
    private readonly ConstructorInfo? _constructor;
    private readonly (int Member, object? Default)[] _parameters;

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
    }

    /// <param name="instance">The object, with the members that were found.</param>
    /// <param name="found">Those members.</param>
    /// <param name="items">The content of the collection that the type derives from.</param>
    /// <param name="reader">The decoding that the object is part of.</param>
    /// <param name="refersOut">Whether the object refers to instances that were read earlier, and may not be complete.</param>
    /// <param name="isPacked">Whether it was written after its <c>[OnSerializing]</c> callbacks.</param>
    public void Supply(object instance, FoundMembers found, object? items, ValueReader reader, bool refersOut, bool isPacked)
    {
        bool isStruct = _shape.Type.IsValueType, hasAdded = found.Count < _shape.Members.Length;
        bool isIncomplete = hasAdded || _shape.HasIgnored;
        object?[] values = isIncomplete ? [.. _shape.Members.Select(m => m.Field.GetValue(instance))] : [];
        object?[] arguments =
            isIncomplete ? [.. _parameters.Select(p => p.Member >= 0 && found.Has(p.Member) ? values[p.Member] : p.Default)] : [];
        bool reachesOthers = Array.Exists(arguments, Checkpoint.Covers), knowsAdded = !hasAdded;
        bool callsBack = isIncomplete || _shape.Callbacks.Unpacks;
        _shape.Collection?.Copy(_shape.Collection.Create(null), instance);

        // Without added members, the constructor might not have run at all. Its runs for them must leave no trace, hence the trial.
        PendingWork work = refersOut && !isStruct ? reader.Deferred : new();
        work.Add(instance, Complete, needsTrial: hasAdded && reachesOthers);
        if (callsBack && _shape.Callbacks.HasFinal)
        {
            (isStruct ? work : reader.Final).Add(instance, (checkpoint, isTrial) =>
            {
                if (!isTrial)
                {
                    Call(checkpoint, Callbacks.Final);
                }
            });
        }

        if (!refersOut)
        {
            work.Run(reader.Shared);
        }
        else if (isStruct)
        {
            // It is copied into its owner at once, and cannot wait.
            work.RunEarly(reader.Early);
        }

        void Complete(Checkpoint checkpoint, bool isTrial)
        {
            if (!knowsAdded || _shape.HasIgnored)
            {
                if (reachesOthers)
                {
                    checkpoint.Add(instance);
                }

                // The constructor must find the object blank, or its setters would act on the stored values.
                Array.ForEach(_shape.Members, m => m.Field.SetValue(instance, null));
                Construct(instance, arguments);
                if (!knowsAdded)
                {
                    LearnAdded(instance, found, arguments, values, reader.System);
                    knowsAdded = true;
                }

                checkpoint.RestoreOwn(instance);
                _shape.Collection?.Refill(instance, []);
            }

            for (int i = 0; i < values.Length; i++)
            {
                _shape.Members[i].Field.SetValue(instance, values[i]);
            }

            _shape.Collection?.Copy(items ?? _shape.Collection.Create(null), instance);
            foreach (Callbacks.Reading callback in callsBack && !isTrial ? _shape.Callbacks.Deserialized : [])
            {
                Call(checkpoint, callback);
            }
        }

        void Call(Checkpoint checkpoint, Callbacks.Reading callback)
        {
            // In data that was written without [OnSerializing], the fields are exact, and unpacking would overwrite them with nothing.
            bool keepsChanges = isPacked
                ? isIncomplete
                : !_shape.Callbacks.HasSerializing && (hasAdded || (isIncomplete && callback.MayRewrite));
            FieldInfo[] added = keepsChanges || !hasAdded ? [] : [.. _shape.Members.Where((_, i) => !found.Has(i)).Select(m => m.Field)];
            Without(added, instance, () =>
            {
                checkpoint.AcceptOwn(instance);
                checkpoint.Add(instance);
            });
            try
            {
                callback.Call(instance);
            }
            catch (Exception e) when (e is not OutOfMemoryException && !reader.IsReadBack && !isPacked && !keepsChanges)
            {
                // Whoever wrote the data may not have called it, and the data is committed.
            }

            if (!keepsChanges)
            {
                Without(added, instance, () => checkpoint.RestoreOwn(instance));
            }
        }
    }

    // Hides members from a checkpoint.
    private static void Without(FieldInfo[] fields, object instance, Action action)
    {
        object?[] values = Array.ConvertAll(fields, f => f.GetValue(instance));
        Array.ForEach(fields, f => f.SetValue(instance, null));
        action();
        for (int i = 0; i < fields.Length; i++)
        {
            fields[i].SetValue(instance, values[i]);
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

    // An initializer such as Guid.NewGuid() would give each member of the stream another value. A second run reveals it.
    private void LearnAdded(object constructed, FoundMembers found, object?[] arguments, object?[] values, ExtendedActorSystem system)
    {
        object second = Construct(RuntimeHelpers.GetUninitializedObject(_shape.Type), arguments);
        foreach ((int index, StoredMember member) in _shape.Members.Index().Where(m => !found.Has(m.Index)))
        {
            object? initial = member.Field.GetValue(constructed);
            if (!IsClockReading(initial) && ValueFormat.AreEqual(initial, member.Field.GetValue(second), system))
            {
                values[index] = initial;
            }
        }
    }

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

        _shape.Callbacks.OnDeserializing(instance);
        return instance;
    }

    private int MemberFor(ParameterInfo parameter) => Array.FindIndex(_shape.Members, m =>
        string.Equals(m.Name, StoredMember.NameOf(parameter.Name ?? string.Empty), StringComparison.Ordinal)
        && parameter.ParameterType.IsAssignableFrom(m.Field.FieldType));
}
