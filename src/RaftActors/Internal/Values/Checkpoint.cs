using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace RaftActors.Internal.Values;

/// <summary>
/// The content of objects before the application's code runs on them, so that its changes can be undone. Copies would not do for that
/// code: a constructor may put its arguments into a closure, which must refer to the objects that stay.
/// </summary>
/// <param name="withExcluded">Also covers events, excluded members and the collections in them.</param>
/// <param name="shared">Instances with several owners, which are therefore nobody's own part.</param>
/// <param name="isOpen">Tells the instances that are still being read. Only <see cref="SaveOpen"/> covers them.</param>
internal sealed class Checkpoint(bool withExcluded, IReadOnlySet<object>? shared = null, Predicate<object>? isOpen = null)
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> StructFields = new();

    private Dictionary<object, Saved>? _saved;
    private List<object>? _open;

    /// <summary>False for a value that holds nothing that could be changed.</summary>
    public static bool Covers(object? value) => value is not (null or string) && Shape.OfInstance(value.GetType()) switch
    {
        // Static instances belong to the process, and other threads use them.
        ObjectShape shape => shape.Type.IsValueType || (shape.HasIdentity && shape.Constants.NameOf(value) is null),
        Shape shape => shape is CollectionShape || shape.HasIdentity || value is Memory<byte>,
    };

    /// <summary>Saves everything that a value leads to, unless it is saved already.</summary>
    public void Add(object? root)
    {
        Stack<(object? Value, bool IsExcluded)> open = new([(root, false)]);
        while (open.TryPop(out (object? Value, bool IsExcluded) next))
        {
            if (next.Value is { } value && !(next.IsExcluded && MayBeAService(value))
                && Covers(value) && _saved?.ContainsKey(value) != true)
            {
                if (isOpen?.Invoke(value) == true)
                {
                    MeetOpen(value);
                    continue;
                }

                Saved saved = (_saved ??= new(ReferenceEqualityComparer.Instance))[value] = Save(value);
                saved.Parts.ForEach(part => open.Push((part, next.IsExcluded)));
                saved.Excluded?.ForEach(part => open.Push((part, true)));
            }
        }
    }

    /// <summary>Saves the open instances that were met. The result puts them back, which must happen before reading goes on.</summary>
    public Action SaveOpen()
    {
        List<object> met = _open ?? [];
        _open = [];
        met.ForEach(Add);
        List<Saved> all = [];
        for (int i = 0; i < _open.Count; i++)
        {
            all.Add(Save(_open[i], isBlank: true));
            all[i].Parts.ForEach(Add);
        }

        return () => Restore(all);
    }

    public void Restore()
    {
        if (_saved is not null)
        {
            Restore(_saved.Values);
        }
    }

    /// <summary>Restores one object with the collections that only it holds.</summary>
    public void RestoreOwn(object owner)
    {
        if (_saved?.ContainsKey(owner) == true)
        {
            Restore([.. OwnParts(owner).Select(part => _saved[part])]);
        }
    }

    /// <summary>Keeps the present content of one object and of the collections that only it holds.</summary>
    public void AcceptOwn(object owner)
    {
        if (_saved?.ContainsKey(owner) == true)
        {
            OwnParts(owner).ForEach(part => _saved.Remove(part));
            Add(owner);
        }
    }

    // Fields come first, because they decide where a key belongs in a collection.
    private static void Restore(IReadOnlyCollection<Saved> all)
    {
        foreach (Saved saved in all)
        {
            saved.RestoreFields?.Invoke();
        }

        foreach (Saved saved in all)
        {
            saved.RestoreItems?.Invoke();
        }
    }

    private static bool IsEntity(object value) => value is not ValueType && !ApplicationTypes.IsFramework(value.GetType().Assembly)
        && Shape.OfInstance(value.GetType()) is ObjectShape;

    // An excluded member may refer to something that other threads change at the same time.
    private static bool MayBeAService(object value) => IsEntity(value) || value.GetType().Namespace is "System.Collections.Concurrent";

    private static Action? SaveFields(object owner, FieldInfo[] fields)
    {
        object?[] values = Array.ConvertAll(fields, f => f.GetValue(owner));
        return fields.Length == 0 ? null : () =>
        {
            foreach ((FieldInfo field, object? value) in fields.Zip(values))
            {
                if (!Contents.AreSame(field.GetValue(owner), value))
                {
                    field.SetValue(owner, value);
                }
            }
        };
    }

    private void MeetOpen(object value)
    {
        if (!(_open ??= []).Contains(value, ReferenceEqualityComparer.Instance))
        {
            _open.Add(value);
        }
    }

    // The collection that an object derives from is blank until the object has been read.
    private Saved Save(object value, bool isBlank = false)
    {
        Shape shape = Shape.OfInstance(value.GetType());
        List<object?> parts = [];
        if (value is ValueType && shape is not ObjectShape)
        {
            // ImmutableArray, Memory and ArraySegment wrap an array.
            parts.AddRange(StructFields.GetOrAdd(value.GetType(), static t => t.GetFields(BindingFlags.Instance | BindingFlags.NonPublic))
                .Select(f => f.GetValue(value)));
            return new Saved(parts, null, null, null);
        }

        FieldInfo[] events = withExcluded && value is IEnumerable ? Subscriptions.EventsOf(value.GetType()) : [];
        if (shape is not ObjectShape owner)
        {
            return new Saved(parts, null, SaveFields(value, events), Contents.Save(value, shape, parts));
        }

        FieldInfo[] stored = Array.ConvertAll(owner.Members, m => m.Field);
        FieldInfo[] excluded = withExcluded ? Array.ConvertAll(owner.Ignored, m => m.Field) : [];
        parts.AddRange(stored.Select(f => f.GetValue(value)));

        // What [OnSerializing] copies into stored members is data too.
        List<object?> others = [];
        foreach (FieldInfo field in excluded)
        {
            object? held = field.GetValue(value);
            (held is not null && owner.Callbacks.Packs && IsEntity(held) && !field.FieldType.IsInterface ? parts : others).Add(held);
        }

        return new Saved(
            parts,
            others,
            SaveFields(value, [.. stored, .. excluded, .. events]),
            owner.Collection is null || isBlank ? null : Contents.Save(value, owner.Collection, parts));
    }

    private List<object> OwnParts(object owner)
    {
        List<object> own = [owner];
        HashSet<object> seen = new(own, ReferenceEqualityComparer.Instance);
        for (int i = 0; i < own.Count; i++)
        {
            own.AddRange(_saved![own[i]].Parts.OfType<object>()
                .Where(part => _saved.ContainsKey(part) && !IsEntity(part) && shared?.Contains(part) != true && seen.Add(part)));
        }

        return own;
    }

    private sealed record Saved(List<object?> Parts, List<object?>? Excluded, Action? RestoreFields, Action? RestoreItems);
}
