using System.Collections;
using System.Data;
using System.Reflection;
using System.Runtime.CompilerServices;
using static RaftActors.Internal.Members.FsmCaller.Inspection.FieldHash;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Finds the state that a new object of a state machine has in common with the first one, in static fields and in injected objects.
/// State is what commands change and queries use, except for counters that queries advance too, and for memos, whose entries keep their
/// values in a replay. It reads only the application's fields and the public members of containers. Thread-safe.
/// </summary>
internal sealed class SharedFields
{
    private const int MaxSmallValues = 4096;

    private readonly HandlerCode _code;
    private readonly StateParts _parts;
    private readonly ReachableCode _commands;
    private readonly ReachableCode _queries;

    // Weak, so that the state of the first object can be collected with it.
    private readonly ConditionalWeakTable<object, object?> _ofFirst = [];
    private readonly Dictionary<string, ulong> _initial = [];

    /// <param name="first">An object that has applied nothing.</param>
    public SharedFields(object first)
    {
        _code = new(first);
        (_commands, _queries, _parts) = (_code.Commands, _code.Queries, new(_code));
        foreach (StatePart part in _parts.Of(first))
        {
            foreach (object? value in Containers.WithFirstItems(part.Value).Where(static v => v is not (null or string or ValueType)))
            {
                _ofFirst.TryAdd(value!, null);
            }

            if (IsState(part, _queries))
            {
                _initial[part.Path] = HashOf(part);
            }
        }

        _ofFirst.TryAdd(first, null);
    }

    /// <summary>The name of a shared field of the state that no longer has its initial content; null if there is none.</summary>
    /// <param name="machine">A new object.</param>
    /// <param name="loadsState">It is going to load a state, so the fields that loading uses are left out.</param>
    public string? FindChanged(object machine, bool loadsState) => _parts.Of(machine).Find(part =>
        IsShared(part) && _initial.TryGetValue(part.Path, out ulong initial)
        && !(loadsState && IsLoaded(part)) && initial != HashOf(part))?.Name;

    /// <summary>The name of a shared field that commands may both change and depend on: a cache, say, or a source of IDs.</summary>
    public string? FindSuspect(object machine) => _parts.Of(machine, withAllStatics: true).Where(IsSuspect).MaxBy(IsChanged)?.Name;

    /// <summary>Whether <see cref="FindSuspect"/> may find something in the successor of this object.</summary>
    public bool MayShare(object machine) => _parts.Of(machine, withAllStatics: true).Exists(part => !IsOwn(part) && IsSuspect(part));

    /// <summary>The name of a shared field that commands may change, and that is read in a way that no check covers in full.</summary>
    public string? FindUnchecked(object machine) => _parts.Of(machine, withAllStatics: true).Find(part => IsSharedOpaque(part)
        ? _queries.Flow.DependsOn(part.Field) && _commands.Changes(part.Value!.GetType())
        : IsSuspect(part) && ReachableCode.IsWrittenWith(machine.GetType(), part.Field.DeclaringType!))?.Name;

    /// <summary>The hashes of all fields of the state, shared or not.</summary>
    /// <param name="machine">The state machine.</param>
    /// <param name="onlyIfSmall">A large state gives null.</param>
    public Dictionary<string, ulong>? HashState(object machine, bool onlyIfSmall) =>
        HashesOf(machine, onlyIfSmall ? MaxSmallValues : long.MaxValue)?.ToDictionary(static one => one.Part.Path, static one => one.Hash);

    /// <summary>The name of a field of the state that differs from that of an earlier object; null if there is none.</summary>
    /// <param name="machine">A new object.</param>
    /// <param name="earlier">The <see cref="HashState"/> of the other one.</param>
    /// <param name="withShared">Shared values and lists count too, if results depend on them. Pools and caches may differ.</param>
    public string? FindDifference(object machine, Dictionary<string, ulong> earlier, bool withShared) => HashesOf(machine, long.MaxValue)!
        .Where(one => earlier.GetValueOrDefault(one.Part.Path, one.Hash) != one.Hash)
        .FirstOrDefault(one => !IsShared(one.Part) || (withShared && one.Part.Value is ValueType or IList && Decides(machine, one.Part)))
        .Part?.Name;

    /// <summary>Records the shared fields that may be memos. The result names one in which an entry has since changed its value.</summary>
    /// <inheritdoc cref="FindChanged" path="/param"/>
    public Func<string?>? WatchMemos(object machine, bool loadsState)
    {
        List<(StatePart Part, Dictionary<object, ulong> Entries)> memos =
        [
            .. from part in _parts.Of(machine, withAllStatics: true)
               where IsShared(part) && !(loadsState && IsLoaded(part)) && (IsChangedFor(part, _queries)
                   ? MayBeMemo(part, _queries)
                   : machine is not IStreamedSnapshots && IsChanged(part) && Decides(machine, part) && part.IsDictionary)
               select (part, EntriesOf(part)),
        ];

        // Entries may come and go meanwhile, because other threads use a memo too.
        return memos.Count == 0 ? null : () => memos.Find(memo => EntriesOf(memo.Part)
            .Any(now => memo.Entries.TryGetValue(now.Key, out ulong before) && before != now.Value)).Part?.Name;
    }

    /// <summary>Whether <c>Save</c> or <c>Load</c> of a new object uses anything that commands may change.</summary>
    public bool SavesChanges(object machine) => _parts.Of(machine).Exists(part => _code.Of("Save Load").Uses(part.Field)
        && (IsChanged(part) || (part.Value is not (null or string or ValueType) && !IsOfFirst(part.Value))));

    /// <summary>The name of a shared field that commands change and <c>Save</c> reads; null if there is none.</summary>
    /// <param name="machine">A new object.</param>
    /// <param name="isAssigned">Only a field that <c>Load</c> assigns. A collection might be divided among the objects.</param>
    public string? FindSaved(object machine, bool isAssigned) => _parts.Of(machine).Find(part =>
        IsShared(part) && IsState(part, _code.Of("Save"))
        && (!isAssigned || (HasSharedOwner(part) && _code.Of("Load").Writes(part.Field))))?.Name;

    /// <summary>The name of a static or injected field of the state that merely creating another object may change; null if none.</summary>
    public string? FindResetByConstructor(object machine) => _parts.Of(machine).Find(part =>
        (part.Owner is null || _code.Injected.Any(type => type.IsInstanceOfType(part.Owner)))
        && IsState(part, _code.Of("Save")) && _code.Creation.Uses(part.Field)
        && (part.Owner is null || _code.Creation.Writes(part.Field) || Changes(_code.Creation, part.Value)))?.Name;

    private static bool Changes(ReachableCode code, object? value) =>
        value?.GetType() is { } type && Containers.Include(type) && code.Changes(type);

    // Code that creates such a collection may be filling only that one.
    private static bool MayFill(ReachableCode code, StatePart part) =>
        part.Value is Array ? code.Flow.FillsArrayIn(part.Field) : Changes(code, part.Value) && !code.Creates(part.Value!.GetType());

    /// <summary>Code that has an object and never looks into it hands all of it to a serializer or to its caller.</summary>
    private static bool HandsOut(ReachableCode code, Type type) => !FieldsOf(type).Any(code.Uses) && !code.Calls(type);

    private static bool Reads(ReachableCode code, StatePart part) =>
        code.Uses(part.Field) || (part.Parent is { } whole && Reads(code, whole) && HandsOut(code, whole.Value!.GetType()));

    // Code that creates objects of the class may be assigning the field of those only, as in a copy for a result.
    private static bool Updates(ReachableCode code, FieldInfo field) =>
        code.Assigns(field) && (field.IsStatic || !code.Creates(field.DeclaringType!));

    private static bool IsCounter(FieldInfo field, ReachableCode reader) =>
        (field.FieldType.IsValueType || field.FieldType == typeof(string)) && Updates(reader, field);

    private bool IsOfFirst(object? value) => value is not null && _ofFirst.TryGetValue(value, out _);

    /// <summary>All of the first object counts as shared, for want of a second one. This tells what it has created itself.</summary>
    private bool IsOwn(StatePart? part) => part is null || (!part.IsStatic && IsOwn(part.Parent)
        && !Containers.WithFirstItems(part.Value).Skip(1).Any(IsOfFirst) && (!IsOfFirst(part.Value)
            || (_code.Creation.AssignsNewObject(part.Field) && (part.Value is Array || _code.Creation.Creates(part.Value!.GetType())))));

    private bool HasSharedOwner(StatePart part) => part.IsStatic || IsOfFirst(part.Owner);

    // An empty array is the same object everywhere.
    private bool IsShared(StatePart part) =>
        HasSharedOwner(part) || (_parts.IsChangedInPlace(part.Value) && part.Value is not Array { Length: 0 }
        && Containers.WithFirstItems(part.Value).Any(item => IsOfFirst(item) && _parts.MayChange(item!.GetType())));

    /// <summary>Such as a connection or a <see cref="Random"/>.</summary>
    private bool IsSharedOpaque(StatePart part) =>
        part.Value is not (null or Delegate or ValueType) && (part.IsStatic || IsOfFirst(part.Value))
        && part.Value.GetType() is var type && !ReachableCode.IsOfApplication(type) && !Containers.Include(type)
        && (part.Value is IDbConnection || !MachineFields.IsShareable(part.Field.FieldType));

    private bool IsSuspect(StatePart part) => ((IsShared(part) && IsChanged(part)) || IsSharedOpaque(part)) && _parts.IsInput(part.Field);

    // The counters inside other people's libraries are no state.
    private bool Decides(object machine, StatePart part) =>
        _commands.Flow.DependsOn(part.Field) && ReachableCode.IsWrittenWith(machine.GetType(), part.Field.DeclaringType!);

    private bool IsLoaded(StatePart part) => _code.Of("Load LoadSnapshotAsync").Uses(part.Field);

    private bool IsState(StatePart part, ReachableCode reader) => IsChangedFor(part, reader) && !MayBeMemo(part, reader);

    private bool IsChangedFor(StatePart part, ReachableCode reader) =>
        Reads(reader, part) && !IsCounter(part.Field, reader) && IsChanged(part);

    private bool IsChanged(StatePart part) => _commands.Writes(part.Field) || _parts.IsChangedInPlace(part.Value);

    /// <summary>The reader may fill it too: a lazy field, or a dictionary whose entries have no field that only commands assign.</summary>
    private bool MayBeMemo(StatePart part, ReachableCode reader) => Updates(reader, part.Field)
        || (MayFill(reader, part) && part.IsDictionary
            && Containers.ItemTypesOf(part.Value!.GetType()).SelectMany(FieldsOf).Where(_commands.Assigns).All(reader.Assigns));

    /// <summary>The state is what gets saved. Without snapshots, it is what commands change, and queries or commands depend on.</summary>
    private List<(StatePart Part, ulong Hash)>? HashesOf(object machine, long maxValues)
    {
        bool isSaved = machine is IObjectSnapshots or IStreamedSnapshots;
        ReachableCode reader = isSaved ? _code.Of("Save SaveSnapshotAsync") : _queries;
        ReachableCode others = _code.Of("Answer Query StateHash OnLeaderStart OnLeaderStop");
        List<StatePart> parts = _parts.Of(machine, withAllStatics: true);

        // Items may refer back to the state machine or to its services, whose fields are parts themselves.
        object[] services = [machine, .. parts.Where(IsFixed).Select(static part => part.Value).OfType<object>()];
        FieldHash ofRead = new(Counts, services), ofInputs = new(_commands.Flow.DependsOn, services);
        ofRead.Room = ofInputs.Room = maxValues;
        List<(StatePart, ulong)> hashes =
        [
            .. from part in parts.DistinctBy(static part => part.Path)
               let isRead = Reads(reader, part)
               where IsChanged(part) && (isSaved ? isRead : !IsCache(part) && (isRead || _parts.IsInput(part.Field)))
               select (part, (isRead ? ofRead : ofInputs).Of(part.Value)),
        ];
        return ofRead.Room < 0 || ofInputs.Room < 0 ? null : hashes;

        bool IsFixed(StatePart? part) => part is null || (!IsChanged(part) && IsFixed(part.Parent));

        bool IsCache(StatePart? part) => part is not null && (IsCache(part.Parent) || (others.Uses(part.Field)
            && (MayBeMemo(part, others) || (!part.IsDictionary && MayFill(others, part)))));

        // A streamed snapshot has no digest that could excuse a field which it leaves out.
        bool Counts(FieldInfo field) => !Updates(others, field)
            && !(others.Uses(field) && field.FieldType.IsAssignableTo(typeof(IDictionary)) && others.Changes(field.FieldType))
            && (machine is not IStreamedSnapshots || reader.Uses(field) || HandsOut(reader, field.DeclaringType!));
    }

    /// <summary>The hashes of the field's present values by key. Anything but a dictionary is one entry.</summary>
    private Dictionary<object, ulong> EntriesOf(StatePart part)
    {
        Dictionary<object, ulong> entries = [];
        object? value = _commands.Writes(part.Field) ? part.Field.GetValue(part.Owner) : part.Value;
        if (Containers.ContentOf(value) is IDictionary map)
        {
            foreach (DictionaryEntry entry in map)
            {
                entries[entry.Key] = HashFor(part).Of(entry.Value);
            }
        }
        else if (value is not null)
        {
            entries[part.Path] = HashFor(part).Of(value);
        }

        return entries;
    }

    private ulong HashOf(StatePart part) => HashFor(part).Of(part.Value);

    private FieldHash HashFor(StatePart part) =>
        new(Reads(_queries, part) ? field => !IsCounter(field, _queries) : _commands.Flow.DependsOn);
}
