using System.Reflection;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// A context, its interceptors and value generators, and the objects in their fields. They show which code a virtual call or a delegate
/// runs: an injected <see cref="TimeProvider"/> may be the system's clock or a replicated one.
/// </summary>
internal sealed class ContextParts
{
    private const int MaxDepth = 5;

    private readonly HashSet<object> _objects = new(ReferenceEqualityComparer.Instance);
    private readonly List<(FieldInfo Field, object? Value)> _fields = [];
    private readonly Dictionary<MethodBase, MethodFlow> _flows = [];

    // What the state machine has. These count as the receiver of a call if no part can be, as when an event handler has captured it.
    private readonly HashSet<object> _ofMachine = new(ReferenceEqualityComparer.Instance);
    private readonly Type[] _entities;
    private readonly ReachableCode _subtypes;

    public ContextParts(object[] roots, object machine, Type[] entities)
    {
        (_entities, _subtypes) = (entities, new(machine.GetType(), []));
        object[] injected = [machine];
        for (int depth = 0; depth <= MaxDepth; depth++)
        {
            roots = [.. roots.Where(_objects.Add).SelectMany(ReadFields)];
            injected = [.. injected.Where(_ofMachine.Add).SelectMany(ReadFields)];
        }
    }

    public bool Has(Type type) => ReachableCode.IsOfApplication(type) && _objects.Any(type.IsInstanceOfType);

    public bool IsEntity(Type type) => _entities.Any(type.IsAssignableFrom);

    /// <summary>Whether values are followed through each field of the type. A struct or a generic container counts as one value.</summary>
    public bool HasSeparateFields(Type type) => type.Name.StartsWith('<') || Has(type)
        || (type is { IsClass: true, IsGenericType: false } && ReachableCode.IsOfApplication(type) && !IsEntity(type));

    /// <summary>Whether some known object has this field, and none has null in it.</summary>
    public bool IsSet(FieldInfo field) => ValuesOf(field) is [_, ..] values && values.All(static value => value is not null);

    /// <summary>Whether it is the right side of <c>field ?? fallback</c>, and the field is set.</summary>
    public bool IsUnusedFallback(MethodFlow flow, int at) =>
        flow.IsFallback(at) && flow.OriginsOf(at - 1, 0).All(left => flow.Code[left].Member is FieldInfo field && IsSet(field));

    public MethodFlow FlowOf(MethodBase method)
    {
        if (!_flows.TryGetValue(method, out MethodFlow? flow))
        {
            flow = new(CodeOf(method));
            _flows[method] = flow;
        }

        return flow;
    }

    /// <summary>The methods that an instruction may call.</summary>
    public IEnumerable<MethodBase> TargetsOf(MethodFlow flow, int at)
    {
        List<Instruction> code = flow.Code;
        if (code[at].Member is not MethodBase { DeclaringType: { IsArray: false } owner } called)
        {
            return [];
        }

        // GetLocalNow is not virtual, but calls GetUtcNow.
        bool isLocalNow = owner == typeof(TimeProvider) && called.Name == nameof(TimeProvider.GetLocalNow);
        called = isLocalNow ? owner.GetMethod(nameof(TimeProvider.GetUtcNow))! : called;
        if (!isLocalNow && (code[at].Verb is not ("callvirt" or "ldvirtftn") || !called.IsVirtual || owner == typeof(object)))
        {
            return [called];
        }

        object[] receivers =
        [
            .. flow.OriginsOf(at, 0).Where(origin => !IsUnusedFallback(flow, origin))
                .Select(origin => code[origin].Member is FieldInfo field ? ValuesOf(field, called) : [])
                .SelectMany(known => known is [] ? _objects.AsEnumerable() : known).Where(owner.IsInstanceOfType),
        ];
        receivers = receivers is [] ? [.. _ofMachine.Where(owner.IsInstanceOfType)] : receivers;
        if (owner.IsSubclassOf(typeof(Delegate)))
        {
            return receivers.Cast<Delegate>().Select(static target => target.Method).Where(static m => m.DeclaringType is not null);
        }

        Type[] types = [.. receivers.Select(static receiver => receiver.GetType()).Concat(_entities.Where(owner.IsAssignableFrom))];
        return (types is [] ? OnlyImplementation(owner) : types).Select(type => OverrideOf(called, type)).DefaultIfEmpty(called);
    }

    /// <summary>The instructions of a method. A cast names its type, because a clock may come from one.</summary>
    private static List<Instruction> CodeOf(MethodBase method)
    {
        try
        {
            Type[] ofType = method.DeclaringType!.GetGenericArguments();
            Type[] ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
            return Instruction.AllOf(method).ConvertAll(next => next.Verb is "castclass" or "isinst"
                ? next with { Member = method.Module.ResolveType(next.Number, ofType, ofMethod) }
                : next);
        }
        catch (Exception e) when (e is IOException or TypeLoadException or MissingMemberException or ArgumentException)
        {
            // It names something that is not deployed, so it cannot run either.
            return [];
        }
    }

    private static MethodBase OverrideOf(MethodBase called, Type type)
    {
        if (called.DeclaringType is { IsInterface: true } contract)
        {
            return !type.IsArray && type.GetInterfaces().Contains(contract) && type.GetInterfaceMap(contract) is var map
                && Array.FindIndex(map.InterfaceMethods, called.HasSameMetadataDefinitionAs) is >= 0 and var slot
                ? map.TargetMethods[slot] ?? called
                : called;
        }

        return ReachableCode.WithBases(type).SelectMany(static t => t.GetMethods(ReachableCode.Declared))
            .FirstOrDefault(method => method.GetBaseDefinition().HasSameMetadataDefinitionAs(called)) ?? called;
    }

    // For a service that is in no field, because it is resolved at each use.
    private Type[] OnlyImplementation(Type service) => service.IsAbstract && ReachableCode.IsOfApplication(service)
        && _subtypes.SubtypesOf(service).Where(type => !type.IsAbstract && service.IsAssignableFrom(type)).ToArray() is [var only]
            ? [only]
            : [];

    // Reading a static field runs its type's initializer, so that is done only for what returns a time or a GUID.
    private object[] ValuesOf(FieldInfo field, MethodBase called) =>
        field is { IsStatic: true, DeclaringType.ContainsGenericParameters: false }
        && called is MethodInfo { ReturnType.Name: nameof(DateTime) or nameof(DateTimeOffset) or nameof(Guid) }
        && field.GetValue(null) is { } value
            ? [value]
            : [.. ValuesOf(field).OfType<object>()];

    private object?[] ValuesOf(FieldInfo field) =>
        [.. _fields.Where(read => read.Field.HasSameMetadataDefinitionAs(field)).Select(static read => read.Value)];

    private IEnumerable<object> ReadFields(object part)
    {
        if (part is Delegate { Target: { } target })
        {
            yield return target;
        }

        foreach (FieldInfo field in ReachableCode.WithBases(part.GetType()).Where(ReachableCode.IsOfApplication)
            .SelectMany(static type => type.GetFields(ReachableCode.Declared & ~BindingFlags.Static)))
        {
            object? value = field.FieldType.IsValueType ? null : field.GetValue(part);
            _fields.Add((field, value));
            if (value is not (null or string))
            {
                yield return value;
            }
        }
    }
}
