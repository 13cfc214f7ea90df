using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// The content of objects before the application's code runs on them, so that its changes can be undone. Copies would not do for that
/// code: a constructor may put its arguments into a closure, which must refer to the objects that stay.
/// </summary>
/// <param name="withExcluded">Also covers events, excluded members and the collections in them.</param>
/// <param name="shared">Instances with several owners, which are therefore nobody's own part.</param>
/// <param name="isOpen">Tells the instances that are still being read. Only <see cref="SaveOpen"/> covers them.</param>
internal sealed class Checkpoint(bool withExcluded, IReadOnlySet<object>? shared = null, Predicate<object>? isOpen = null)
{
    private static readonly ConcurrentDictionary<(Type Type, bool WithExcluded), Layout> Layouts = new();

    private Dictionary<object, Saved>? _saved;
    private Stack<(object Value, bool IsExcluded)>? _pending;
    private List<object?>? _parts;
    private List<object>? _open;

    /// <summary>False for a value that holds nothing that could be changed.</summary>
    public static bool Covers(object? value) => value is not (null or string or int or long) && Shape.OfInstance(value.GetType()) switch
    {
        // Static instances belong to the process, and other threads use them.
        ObjectShape shape => shape.Type.IsValueType || (shape.HasIdentity && shape.Constants.NameOf(value) is null),
        Shape shape => shape is CollectionShape || shape.HasIdentity || value is Memory<byte>,
    };

    /// <summary>Saves everything that a value leads to, unless it is saved already.</summary>
    public void Add(object? root)
    {
        Meet(root, isExcluded: false);
        while (_pending is not null && _pending.TryPop(out (object Value, bool IsExcluded) next))
        {
            if (isOpen?.Invoke(next.Value) == true)
            {
                MeetOpen(next.Value);
            }
            else if (!(_saved ??= new(ReferenceEqualityComparer.Instance)).ContainsKey(next.Value))
            {
                Saved saved = _saved[next.Value] = Save(next.Value);
                foreach (object part in saved.Parts)
                {
                    Meet(part, next.IsExcluded);
                }

                foreach (object? part in saved.Excluded)
                {
                    Meet(part, isExcluded: true);
                }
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
            Array.ForEach(all[i].Parts, Add);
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
            saved.RestoreFields();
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

    private static object?[] ValuesOf(object owner, FieldInfo[] fields)
    {
        object?[] values = fields.Length == 0 ? [] : new object?[fields.Length];
        for (int i = 0; i < fields.Length; i++)
        {
            values[i] = fields[i].GetValue(owner);
        }

        return values;
    }

    private void Meet(object? value, bool isExcluded)
    {
        if (value is not null && Covers(value) && !(isExcluded && MayBeAService(value)))
        {
            (_pending ??= new()).Push((value, isExcluded));
        }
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
        Layout layout = Layouts.GetOrAdd((value.GetType(), withExcluded), static key => new Layout(key.Type, key.WithExcluded));
        List<object?> parts = _parts ??= [];
        parts.Clear();
        foreach (FieldInfo field in layout.Leading)
        {
            parts.Add(field.GetValue(value));
        }

        object?[] excluded = ValuesOf(value, layout.Excluded);
        for (int i = 0; i < excluded.Length; i++)
        {
            // What [OnSerializing] copies into stored members is data too.
            if (excluded[i] is { } held && layout.Packs && IsEntity(held) && !layout.Excluded[i].FieldType.IsInterface)
            {
                parts.Add(held);
                excluded[i] = null;
            }
        }

        Action? restoreItems = layout.Items is null || (isBlank && layout.Items.Type != value.GetType())
            ? null
            : Contents.Save(value, layout.Items, parts);
        parts.RemoveAll(static part => !Covers(part));
        return new Saved(value, layout.Restored, ValuesOf(value, layout.Restored), [.. parts!], excluded, restoreItems);
    }

    private List<object> OwnParts(object owner)
    {
        List<object> own = [owner];
        HashSet<object>? seen = null;
        for (int i = 0; i < own.Count; i++)
        {
            foreach (object part in _saved![own[i]].Parts)
            {
                if (!IsEntity(part) && _saved.ContainsKey(part) && shared?.Contains(part) != true
                    && (seen ??= new(ReferenceEqualityComparer.Instance) { owner }).Add(part))
                {
                    own.Add(part);
                }
            }
        }

        return own;
    }

    private sealed record Saved(
        object Owner, FieldInfo[] Fields, object?[] Values, object[] Parts, object?[] Excluded, Action? RestoreItems)
    {
        public void RestoreFields()
        {
            for (int i = 0; i < Fields.Length; i++)
            {
                if (!Contents.AreSame(Fields[i].GetValue(Owner), Values[i]))
                {
                    Fields[i].SetValue(Owner, Values[i]);
                }
            }
        }
    }

    /// <summary>What to save of the instances of one type. A state can have millions of them.</summary>
    private sealed class Layout
    {
        public Layout(Type type, bool withExcluded)
        {
            Shape shape = Shape.OfInstance(type);
            FieldInfo[] events = withExcluded && type.IsAssignableTo(typeof(IEnumerable)) ? Subscriptions.EventsOf(type) : [];
            if (shape is ObjectShape owner)
            {
                FieldInfo[] stored = Array.ConvertAll(owner.Members, m => m.Field);
                Leading = Array.FindAll(stored, f => !f.FieldType.IsPrimitive && !f.FieldType.IsEnum && f.FieldType != typeof(string));
                Excluded = withExcluded ? Array.ConvertAll(owner.Ignored, m => m.Field) : [];

                // Only a constructor changes a read-only field, and outside a trial, whoever runs it puts the stored values back.
                Restored = [.. stored.Where(f => withExcluded || !f.IsInitOnly), .. Excluded, .. events];
                (Items, Packs) = (owner.Collection, owner.Callbacks.Packs);
            }
            else if (type.IsValueType)
            {
                // ImmutableArray, Memory and ArraySegment wrap an array.
                Leading = type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic);
            }
            else
            {
                (Restored, Items) = (events, shape);
            }
        }

        /// <summary>The fields through which other stored objects may be reached.</summary>
        public FieldInfo[] Leading { get; } = [];

        public FieldInfo[] Excluded { get; } = [];

        public FieldInfo[] Restored { get; } = [];

        /// <summary>The framework type whose <see cref="Contents"/> are saved.</summary>
        public Shape? Items { get; }

        public bool Packs { get; }
    }
}
