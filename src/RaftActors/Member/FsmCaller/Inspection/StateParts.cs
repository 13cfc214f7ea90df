using System.Collections.Concurrent;
using System.Reflection;
using static RaftActors.Internal.Members.FsmCaller.Inspection.FieldHash;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Finds the fields in which a state machine may keep state: its own, those of its services, and static ones.</summary>
internal sealed class StateParts(HandlerCode code)
{
    private const int MaxDepth = 6;

    // A generic type can nest itself without end.
    private const int MaxTypes = 256;

    private readonly ReachableCode _commands = code.Commands;
    private readonly ConcurrentDictionary<Type, bool> _mayChange = new();

    public bool IsChangedInPlace(object? value) => value?.GetType() is { } type && Containers.Include(type) && MayChange(type);

    /// <summary>Whether the field may have a say in what commands do.</summary>
    public bool IsInput(FieldInfo field) => _commands.Uses(field) && _commands.Flow.MayDependOn(field);

    /// <summary>Whether commands may change an object of this type, or anything in it.</summary>
    public bool MayChange(Type type) => _mayChange.GetOrAdd(type, t => MayChange(t, []));

    /// <summary>The fields that commands use, from the object and the static fields down to the first collection or foreign type.</summary>
    public List<StatePart> Of(object machine, bool withAllStatics = false)
    {
        List<StatePart> parts = [];
        HashSet<object> visited = new(ReferenceEqualityComparer.Instance) { machine };
        Add(machine, FieldsOf(machine.GetType()), null, MaxDepth);

        // Reading a static field runs its initializer, which is left to the commands if nothing else uses the field.
        IEnumerable<FieldInfo> statics = _commands.Fields.Where(static f => f.IsStatic && !f.DeclaringType!.ContainsGenericParameters);
        Add(null, statics.Where(field => withAllStatics || IsOfInterest(field)), null, MaxDepth);
        return parts;

        void Add(object? owner, IEnumerable<FieldInfo> fields, StatePart? parent, int depth)
        {
            foreach (FieldInfo field in fields.Where(_commands.Uses))
            {
                object? value = Inspection.Attempt(() => field.GetValue(owner));
                Follow(new($"{parent?.Path}/{field.DeclaringType}.{field.Name}", parent, owner, field, value), depth);
            }
        }

        void Follow(StatePart part, int depth)
        {
            parts.Add(part);
            if (depth == 0 || part.Value is not { } value || !visited.Add(value))
            {
                return;
            }

            Add(value, FieldsOf(value.GetType()), part, depth - 1);

            foreach (Delegate one in Containers.DelegatesIn(value))
            {
                Follow(part with { Path = $"{part.Path}/{one.Method.Name}", Value = one.Target }, depth - 1);
            }

            // This may create the object, so it is done only for those that may hold state.
            foreach ((Type type, Func<object?> get) in ObjectsBehind(value).Where(behind => MayHoldState(behind.Type)))
            {
                Follow(part with { Path = $"{part.Path}/{type}", Value = Inspection.Attempt(get) }, depth - 1);
            }
        }
    }

    private IEnumerable<(Type Type, Func<object?> Get)> ObjectsBehind(object value) =>
        value is IServiceProvider services ? _commands.Services.Select(type => (type, new Func<object?>(() => services.GetService(type))))
        : value.GetType().GetInterfaces().Append(value.GetType()).FirstOrDefault(Containers.IsWrapper)?.GetProperty("Value") is { } content
            ? [(content.PropertyType, () => content.GetValue(value))]
        : [];

    private bool IsOfInterest(FieldInfo field) => _commands.Uses(field) && (code.Queries.Uses(field) || code.Of("Save").Uses(field));

    private bool MayHoldState(Type service) => _commands.SubtypesOf(service).Append(service).Any(type => MayChange(type)
        && (Containers.Include(type) || FieldsOf(type).Any(field => IsOfInterest(field) || IsInput(field))));

    private bool MayChange(Type type, HashSet<Type> seen) => seen.Count < MaxTypes && seen.Add(type) && (Containers.Include(type)
        ? _commands.Changes(type) || Containers.ItemTypesOf(type).Any(item => MayChange(item, seen))
        : FieldsOf(type).Any(field => _commands.Writes(field) || (_commands.Uses(field) && MayChange(field.FieldType, seen)))
            || (type.IsAbstract && ReachableCode.IsOfApplication(type) && _commands.SubtypesOf(type).Any(t => MayChange(t, seen))));
}
