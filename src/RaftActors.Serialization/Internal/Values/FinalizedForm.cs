using System.Collections;
using System.Collections.Concurrent;
using System.Text;

namespace RaftActors.Internal.Values;

/// <summary>What the finalized build calls the types, members and enum values of this build, and which it lacks. Thread-safe.</summary>
/// <remarks>
/// A name of the finalized build stands for whatever this build would read it as. Of an unlisted type, and without a recorded schema,
/// nothing is known. A former name is then used, because the previous build either has that name or declares it as a former one too.
/// </remarks>
internal sealed class FinalizedForm
{
    private readonly BuildSchema _own;
    private readonly Schema? _finalized;
    private readonly Dictionary<Type, int> _entries = [];
    private readonly ConcurrentDictionary<(Type Declared, Type Actual), (byte[]? Name, string? Lack)> _types = new();
    private readonly ConcurrentDictionary<ObjectShape, Members> _members = new();
    private readonly ConcurrentDictionary<Type, bool> _keptShapes = new();

    /// <param name="own">This build.</param>
    /// <param name="finalized">Null if none is recorded.</param>
    public FinalizedForm(BuildSchema own, Schema? finalized)
    {
        (_own, _finalized) = (own, finalized);
        ILookup<string, (Type Type, string Name)> named = own.Types
            .SelectMany(t => TypeNames.FormerNames(t).Prepend(TypeNames.FullName(t)), (type, name) => (type, name))
            .ToLookup(t => TypeNames.LastSegment(t.name), StringComparer.Ordinal);
        var matches =
            from entry in (finalized?.Entries ?? []).Index()
            from candidate in named[entry.Item.Name]
            let full = entry.Item.FullName
            let isCurrent = candidate.Name == TypeNames.FullName(candidate.Type)
            where candidate.Type.GetGenericArguments().Length == entry.Item.Arity && (isCurrent || TypeNames.EndsWith(full, candidate.Name))
            orderby candidate.Name == full descending, TypeNames.CommonSegments(candidate.Name, full) descending, isCurrent descending
            select (Entry: entry.Index, candidate.Type);
        HashSet<int> taken = [];
        foreach ((int entry, Type type) in matches.Where(m => !_entries.ContainsKey(m.Type) && taken.Add(m.Entry)))
        {
            _entries[type] = entry;
        }
    }

    public bool IsRecorded => _finalized is not null;

    /// <summary>This build.</summary>
    public BuildSchema Own => _own;

    /// <summary>The types of the finalized build that this one does not have.</summary>
    public IEnumerable<(int Number, Schema.Entry Entry)> RemovedTypes =>
        (_finalized?.Entries ?? []).Index().ExceptBy(_entries.Values, entry => entry.Index);

    /// <summary>Null if the finalized build has snapshots of the same type.</summary>
    public string? StateLack => _finalized is null || _finalized.State == _own.StateText(EntryOf) ? null
        : _finalized.State == Schema.NoState ? "has no snapshots"
        : "has another type of snapshot";

    /// <summary>True unless a member of the state is removed, or it or the state has another type.</summary>
    public bool KeepsShapeOf(Type state) => _keptShapes.GetOrAdd(state, static (state, self) =>
        self.StateLack is null
        && ShapeAnalysis.Reachable(state, withSubtypes: true).Select(r => r.Shape).OfType<ObjectShape>().Select(self.MembersOf)
            .All(members => !members.IsListed || (members.Removed.Length == 0 && members.Own.All(member => member?.OtherType is null))),
        this);

    /// <summary>The type's name, if it is another than this build writes; and what the finalized build lacks to read it here.</summary>
    public (byte[]? Name, string? Lack) NameOf(Type type, Shape declared) => _types.GetOrAdd(
        (declared.Type, type), static (key, at) => at.Form.FindName(key.Actual, at.Declared), (Form: this, Declared: declared));

    public Members MembersOf(ObjectShape shape) => _members.GetOrAdd(shape, static (shape, self) => self.FindMembers(shape), this);

    /// <summary>Null if the finalized build does not have this value.</summary>
    public string? NameOf(EnumShape shape, object value, string name)
    {
        if (Find(shape.Type) is not { } entry)
        {
            return IsNew(shape.Type) ? null : shape.FormerNameOf(value) ?? name;
        }

        return Array.Exists(entry.Members, m => m.Name == name)
            ? name
            : Array.Find(entry.Members, m => value.Equals(shape.Find(m.Name))).Name;
    }

    /// <summary>Whether a member that the finalized build declares with another type can hold this value there.</summary>
    public bool Fits(object? value, string declared, GraphCapture? capture)
    {
        string type = declared.TrimEnd('?');
        return value is null ? type != declared
            : type == TypeText.Of(value.GetType(), EntryOf).TrimEnd('?')
                || TypeText.HoldsInteger(type, value)
                || Find(value.GetType())?.Bases.Any(entry => type == FormattableString.Invariant($"#{entry}")) == true
                || (type is ['[', .. var item, ']'] && value is IList list
                    && ItemsOf(list, capture)?.Cast<object?>().All(one => Fits(one, item, capture)) == true);
    }

    /// <summary>The number of a type in the finalized schema.</summary>
    public int? EntryOf(Type definition) => _entries.TryGetValue(definition, out int entry) ? entry : null;

    public Schema.Entry? Find(Type type) => EntryOf(ShapeAnalysis.Definition(type)) is { } entry ? _finalized!.Entries[entry] : null;

    public bool IsNew(Type type) => IsRecorded && !_own.IsOfClient && _own.Lists(ShapeAnalysis.Definition(type)) && Find(type) is null;

    /// <summary>The finalized build has both types, but there the one does not derive from the other.</summary>
    public bool IsNewSubtype(Type type, Type declared) =>
        Find(type) is { } known && EntryOf(ShapeAnalysis.Definition(declared)) is { } parent
        && parent != EntryOf(ShapeAnalysis.Definition(type)) && !known.Bases.Contains(parent);

    // Commands may be changing the list itself. Null if it is not written as its items, like a wrapper, which is written as its fields.
    private static IEnumerable? ItemsOf(IList list, GraphCapture? capture) => Shape.OfInstance(list.GetType()) switch
    {
        ArrayShape or CollectionShape { Keys: null } => capture?.ItemsOf(list) ?? list,
        ObjectShape { Collection: not null } => (IEnumerable?)capture?.CopyOf(list) ?? list,
        _ => null,
    };

    private static string? FormerNameOf(Type definition)
    {
        if (TypeNames.FormerNames(definition).FirstOrDefault() is not { } former)
        {
            return null;
        }

        string own = TypeNames.FullName(definition), simple = TypeNames.LastSegment(former);
        string scope = (former == simple ? own[..^TypeNames.LastSegment(own).Length] : former[..^simple.Length]).TrimEnd('.');
        bool isTaken = ApplicationTypes.Named(simple, definition).Any(t => TypeNames.FullName(t) == $"{scope}.{simple}".TrimStart('.'));
        return isTaken ? null : $"{scope}/{simple}";
    }

    private (byte[]? Name, string? Lack) FindName(Type type, Shape declared)
    {
        string name = declared.Names.Format(type, definition => Find(definition) is not { } entry
            ? IsNew(definition) ? null : FormerNameOf(definition)
            : entry.FullName == TypeNames.FullName(definition) ? null : $"{entry.Scope}/{entry.Name}");
        string? lack = ApplicationTypes.Flatten(type).FirstOrDefault(IsNew) is { } added
            ? $"does not have the type {TypeNames.Display(added)}"
            : IsNewSubtype(type, declared.Type) ? $"does not know {TypeNames.Display(type)} as a {TypeNames.Display(declared.Type)}"
            : null;
        return (name == declared.Names.Format(type, null) ? null : Encoding.UTF8.GetBytes(name), lack);
    }

    private Members FindMembers(ObjectShape shape)
    {
        if (Find(shape.Type) is not { } entry)
        {
            IEnumerable<string> names = shape.Members.Select((m, i) => m.RenamedFrom is { } n && shape.PositionOf(n) == i ? n : m.Name);
            return new([.. names.Select(name => new Member(name, null))], [.. shape.Dropped], IsListed: false);
        }

        Member?[] members = new Member?[shape.Members.Length];
        List<string> removed = [];
        foreach ((string name, string type) in entry.Members.OrderByDescending(m => Array.Exists(shape.Members, own => own.Name == m.Name)))
        {
            if (shape.PositionOf(name) is >= 0 and int at && members[at] is null)
            {
                members[at] = new(name, type == TypeText.Of(shape.Members[at].Field, EntryOf) ? null : type);
            }
            else
            {
                removed.Add(name);
            }
        }

        return new(members, [.. removed], IsListed: true);
    }

    /// <param name="Name">What the finalized build calls it.</param>
    /// <param name="OtherType">Its type there, unless that is the same.</param>
    internal sealed record Member(string Name, string? OtherType);

    /// <param name="Own">For each of <see cref="ObjectShape.Members"/>; null if the finalized build lacks it.</param>
    /// <param name="Removed">The members that only the finalized build has, or may have if the type is not listed.</param>
    /// <param name="IsListed">The finalized schema describes the type.</param>
    internal sealed record Members(Member?[] Own, string[] Removed, bool IsListed);
}
