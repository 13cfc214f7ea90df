using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using static RaftActors.Internal.Queries.FieldHash;

namespace RaftActors.Internal.Queries;

/// <summary>
/// Finds the state that a new object of a state machine has in common with the first one, in static fields and in injected objects.
/// State is what commands change and queries use, except for counters that queries advance too, and for memos, whose entries keep their
/// values in a replay. Only the application's own fields are read. Thread-safe.
/// </summary>
internal sealed class SharedFields
{
    private const int MaxDepth = 6;
    private const int MaxHashedValues = 4096;

    // A generic type can nest itself without end.
    private const int MaxTypes = 256;

    private static readonly ConcurrentDictionary<(Type Machine, string Names), ReachableCode> Codes = new();

    private readonly Type _machine;
    private readonly ReachableCode _commands;
    private readonly ReachableCode _queries;

    // Weak, so that the state of the first object can be collected with it.
    private readonly ConditionalWeakTable<object, object?> _ofFirst = [];
    private readonly Dictionary<string, ulong> _initial = [];
    private readonly ConcurrentDictionary<Type, bool> _changedCollections = new();

    /// <param name="first">An object that has applied nothing.</param>
    public SharedFields(object first)
    {
        _machine = first.GetType();
        (_commands, _queries) = (CodeOf("Apply OnVersionRaised"), CodeOf("Answer Query StateHash"));
        foreach (Part part in PartsOf(first))
        {
            if (part.Value is not (null or string or ValueType))
            {
                _ofFirst.TryAdd(part.Value, null);
            }

            if (IsState(part, _queries))
            {
                _initial[part.Path] = HashOf(part.Value);
            }
        }

        _ofFirst.TryAdd(first, null);
    }

    /// <summary>The name of a shared field of the state that no longer has its initial content; null if there is none.</summary>
    /// <param name="machine">A new object.</param>
    /// <param name="loadsState">It is going to load a state, so the fields that loading uses are left out.</param>
    public string? FindChanged(object machine, bool loadsState) => PartsOf(machine).Find(part =>
        IsShared(part) && _initial.TryGetValue(part.Path, out ulong initial)
        && !(loadsState && IsLoaded(part)) && initial != HashOf(part.Value))?.Name;

    /// <summary>The name of a shared field that commands change, whoever reads it: it may be a metric, or a source of IDs.</summary>
    public string? FindSuspect(object machine) =>
        PartsOf(machine, withAllStatics: true).Find(part => IsShared(part) && IsChanged(part))?.Name;

    /// <summary>A hash of all fields that commands change and queries only read, shared or not.</summary>
    /// <param name="machine">The state machine.</param>
    /// <param name="onlyIfSmall">A large state gives null. Otherwise its beginning is hashed, which tells it from any small one.</param>
    public ulong? HashState(object machine, bool onlyIfSmall)
    {
        FieldHash hash = new(field => !Updates(_queries, field), MaxHashedValues);
        ulong value = hash.Of(PartsOf(machine).Where(part => IsState(part, _queries) && !IsCache(part))
            .Select(static part => part.Value).ToArray());
        return hash.IsComplete || !onlyIfSmall ? value : null;

        bool IsCache(Part? part) =>
            part is not null && (Updates(_queries, part.Field) || MayFill(_queries, part.Value) || IsCache(part.Parent));
    }

    /// <summary>Records the shared fields that may be memos. The result names one in which an entry has since changed its value.</summary>
    /// <inheritdoc cref="FindChanged" path="/param"/>
    public Func<string?>? WatchMemos(object machine, bool loadsState)
    {
        List<(Part Part, Dictionary<object, ulong> Entries)> memos =
        [
            .. from part in PartsOf(machine)
               where IsShared(part) && IsChangedFor(part, _queries) && MayBeMemo(part, _queries) && !(loadsState && IsLoaded(part))
               select (part, EntriesOf(part)),
        ];

        // Entries may come and go meanwhile, because other threads use a memo too.
        return memos.Count == 0 ? null : () => memos.Find(memo => EntriesOf(memo.Part)
            .Any(now => memo.Entries.TryGetValue(now.Key, out ulong before) && before != now.Value)).Part?.Name;
    }

    /// <summary>Whether <c>Save</c> or <c>Load</c> of a new object uses anything that commands may change.</summary>
    public bool SavesChanges(object machine) => PartsOf(machine).Exists(part => CodeOf("Save Load").Uses(part.Field)
        && (IsChanged(part) || (part.Value is not (null or string or ValueType) && !_ofFirst.TryGetValue(part.Value, out _))));

    /// <summary>The name of a shared field that commands change and <c>Save</c> reads; null if there is none.</summary>
    /// <param name="machine">A new object.</param>
    /// <param name="isAssigned">Only a field that <c>Load</c> assigns. A collection might be divided among the objects.</param>
    public string? FindSaved(object machine, bool isAssigned) => PartsOf(machine).Find(part =>
        IsShared(part) && IsState(part, CodeOf("Save"))
        && (!isAssigned || (HasSharedOwner(part) && CodeOf("Load").Writes(part.Field))))?.Name;

    /// <summary>The name of a static or injected field of the state that merely creating another object may change; null if none.</summary>
    public string? FindResetByConstructor(object machine)
    {
        ConstructorInfo[] constructors = _machine.GetConstructors(ReachableCode.Declared & ~BindingFlags.Static);
        Type[] injected = [.. constructors.SelectMany(static c => c.GetParameters()).Select(static p => p.ParameterType)];
        ReachableCode creation = new(_machine, constructors);
        return PartsOf(machine).Find(part => (part.Owner is null || injected.Any(type => type.IsInstanceOfType(part.Owner)))
            && IsState(part, CodeOf("Save")) && creation.Uses(part.Field)
            && (part.Owner is null || creation.Writes(part.Field) || Changes(creation, part.Value)))?.Name;
    }

    private static bool Changes(ReachableCode code, object? value) =>
        value?.GetType() is { } type && IsCollection(type) && code.Changes(type);

    // Code that creates such a collection may be filling only that one.
    private static bool MayFill(ReachableCode code, object? value) => Changes(code, value) && !code.Creates(value!.GetType());

    /// <summary>Code that has an object and never looks into it hands all of it to a serializer or to its caller.</summary>
    private static bool HandsOut(ReachableCode code, Type type) => !FieldsOf(type).Any(code.Uses) && !code.Calls(type);

    private static bool Reads(ReachableCode code, Part part) =>
        code.Uses(part.Field) || (part.Parent is { } whole && Reads(code, whole) && HandsOut(code, whole.Value!.GetType()));

    // Code that creates objects of the class may be assigning the field of those only, as in a copy for a result.
    private static bool Updates(ReachableCode code, FieldInfo field) =>
        code.Assigns(field) && (field.IsStatic || !code.Creates(field.DeclaringType!));

    private static bool IsCounter(FieldInfo field, ReachableCode reader) =>
        (field.FieldType.IsValueType || field.FieldType == typeof(string)) && Updates(reader, field);

    private ReachableCode CodeOf(string names) => Codes.GetOrAdd((_machine, names), static key => new(
        key.Machine,
        MachineFields.HandlersOf(key.Machine).Where(h => key.Names.Split(' ').Contains(h.Contract.Name)).Select(h => h.Method)));

    private bool HasSharedOwner(Part part) =>
        part.Owner is null || _ofFirst.TryGetValue(part.Owner, out _) || part.Parent is { Owner: null };

    private bool IsShared(Part part) => HasSharedOwner(part) || (IsChangedInPlace(part.Value) && _ofFirst.TryGetValue(part.Value!, out _));

    private bool IsLoaded(Part part) => CodeOf("Load LoadSnapshotAsync").Uses(part.Field);

    private bool IsState(Part part, ReachableCode reader) => IsChangedFor(part, reader) && !MayBeMemo(part, reader);

    private bool IsChangedFor(Part part, ReachableCode reader) => Reads(reader, part) && !IsCounter(part.Field, reader) && IsChanged(part);

    private bool IsChanged(Part part) => _commands.Writes(part.Field) || IsChangedInPlace(part.Value);

    /// <summary>The reader may fill it too: a lazy field, or a dictionary whose entries have no field that only commands assign.</summary>
    private bool MayBeMemo(Part part, ReachableCode reader) => Updates(reader, part.Field)
        || (part.Value is IDictionary && MayFill(reader, part.Value)
            && part.Value.GetType().GenericTypeArguments.SelectMany(FieldsOf).Where(_commands.Assigns).All(reader.Assigns));

    private bool IsChangedInPlace(object? value) =>
        value?.GetType() is { } type && IsCollection(type) && _changedCollections.GetOrAdd(type, t => MayChange(t, []));

    /// <summary>Whether commands may change an object of this type, or anything in it.</summary>
    private bool MayChange(Type type, HashSet<Type> seen) => seen.Count < MaxTypes && seen.Add(type) && (IsCollection(type)
        ? _commands.Changes(type) || (type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments).Any(t => MayChange(t, seen))
        : FieldsOf(type).Any(field => _commands.Writes(field) || (_commands.Uses(field) && MayChange(field.FieldType, seen))));

    /// <summary>The fields that commands use, from the object and the static fields down to the first collection or foreign type.</summary>
    private List<Part> PartsOf(object machine, bool withAllStatics = false)
    {
        List<Part> parts = [];
        HashSet<object> visited = new(ReferenceEqualityComparer.Instance) { machine };
        Add(machine, FieldsOf(_machine), null, MaxDepth);

        // Reading a static field runs its initializer, which is left to the commands if nothing else uses the field.
        IEnumerable<FieldInfo> statics = _commands.Fields.Where(static f => f.IsStatic && !f.DeclaringType!.ContainsGenericParameters);
        Add(null, statics.Where(field => withAllStatics || IsOfInterest(field)), null, MaxDepth);
        return parts;

        void Add(object? owner, IEnumerable<FieldInfo> fields, Part? parent, int depth)
        {
            foreach (FieldInfo field in fields.Where(_commands.Uses))
            {
                Follow(new($"{parent?.Path}/{field.DeclaringType}.{field.Name}", parent, owner, field, field.GetValue(owner)), depth);
            }
        }

        void Follow(Part part, int depth)
        {
            parts.Add(part);
            if (depth == 0 || part.Value is not { } value || !visited.Add(value))
            {
                return;
            }

            Add(value, FieldsOf(value.GetType()), part, depth - 1);

            // This may create the object, so it is done only for those that may hold state.
            foreach ((Type type, Func<object?> get) in ObjectsBehind(value).Where(behind => MayHoldState(behind.Type)))
            {
                Follow(part with { Path = $"{part.Path}/{type}", Value = Inspection.Attempt(get) }, depth - 1);
            }
        }
    }

    private IEnumerable<(Type Type, Func<object?> Get)> ObjectsBehind(object value) =>
        value is IServiceProvider services ? _commands.Services.Select(type => (type, new Func<object?>(() => services.GetService(type))))
        : value.GetType().HasSameMetadataDefinitionAs(typeof(Lazy<>)) && value.GetType().GetProperty(nameof(Lazy<>.Value)) is { } content
            ? [(content.PropertyType, () => content.GetValue(value))]
        : [];

    private bool IsOfInterest(FieldInfo field) => _commands.Uses(field) && (_queries.Uses(field) || CodeOf("Save").Uses(field));

    private bool MayHoldState(Type service) => _commands.SubtypesOf(service).Append(service).SelectMany(FieldsOf).Any(IsOfInterest);

    /// <summary>The hashes of the field's present values by key. Anything but a dictionary is one entry.</summary>
    private Dictionary<object, ulong> EntriesOf(Part part)
    {
        Dictionary<object, ulong> entries = [];
        object? value = part.Field.GetValue(part.Owner);
        if (value is IDictionary map)
        {
            foreach (DictionaryEntry entry in map)
            {
                entries[entry.Key] = HashOf(entry.Value);
            }
        }
        else if (value is not null)
        {
            entries[part.Path] = HashOf(value);
        }

        return entries;
    }

    private ulong HashOf(object? value) => new FieldHash(field => !IsCounter(field, _queries)).Of(value);

    /// <summary>A field of one object, or without an owner a static one. The path is the same for all objects of the class.</summary>
    private sealed record Part(string Path, Part? Parent, object? Owner, FieldInfo Field, object? Value)
    {
        // The compiler puts the name of a property or a constructor's parameter in angle brackets.
        public string Name => $"{Field.DeclaringType!.Name}.{Field.Name.TrimStart('<').Split('>')[0]}";
    }
}
