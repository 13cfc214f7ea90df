using System.Reflection;
using System.Reflection.Emit;
using Sources = System.Collections.Immutable.ImmutableHashSet<(System.Reflection.Module, int)>;

namespace RaftActors.Internal.Queries;

/// <summary>
/// Tells the fields that handlers depend on from those that they only update, such as metrics. A handler depends on a field whose value
/// reaches its result, one of its conditions, or another field. This is an estimate: it reads each method once, from top to bottom.
/// </summary>
internal sealed class DataFlow
{
    private const int MaxCallDepth = 32;

    private readonly Type _machine;
    private readonly Func<MemberInfo, IEnumerable<MethodBase>> _targetsOf;
    private readonly Dictionary<(Module, int), Effects> _methods = [];
    private readonly HashSet<(Module, int)> _inputs = [];
    private readonly HashSet<(Module, int)> _filledArrays = [];

    /// <param name="machine">The class of the state machine.</param>
    /// <param name="handlers">Where the code begins.</param>
    /// <param name="targetsOf">The methods behind a call, or behind a field that holds a delegate.</param>
    public DataFlow(Type machine, IEnumerable<MethodBase> handlers, Func<MemberInfo, IEnumerable<MethodBase>> targetsOf)
    {
        (_machine, _targetsOf) = (machine, targetsOf);
        foreach (MethodBase handler in handlers)
        {
            _inputs.UnionWith(EffectsOf(handler, 0).Returned);
        }
    }

    public bool DependsOn(FieldInfo field) => _inputs.Contains(KeyOf(field));

    /// <summary>Like <see cref="DependsOn"/>, but a condition or an assignment within any service counts too.</summary>
    public bool MayDependOn(FieldInfo field) => DependsOn(field) || _methods.Values.Any(method => method.Used.Contains(KeyOf(field)));

    public bool FillsArrayIn(FieldInfo field) => _filledArrays.Contains(KeyOf(field));

    private static (Module, int) KeyOf(MemberInfo member) => (member.Module, member.MetadataToken);

    private static Sources Union(IEnumerable<Sources> all) => [.. all.SelectMany(static sources => sources)];

    private Effects EffectsOf(MethodBase method, int depth)
    {
        Effects effects = new();
        if (depth > MaxCallDepth || method.DeclaringType is not { IsArray: false } owner || !ReachableCode.IsWrittenWith(_machine, owner))
        {
            return effects;
        }

        if (!_methods.TryAdd(KeyOf(method), effects))
        {
            return _methods[KeyOf(method)];
        }

        List<Instruction> code = Instruction.AllOf(method);
        Read(code, effects, depth);

        // What a method of a service does with its fields matters only if the caller learns of it.
        effects.Returned = effects.Returned.Union(effects.Used);
        if (_machine.IsAssignableTo(owner) || code.Exists(static instruction => instruction.Code == OpCodes.Throw))
        {
            _inputs.UnionWith(effects.Used);
        }

        return effects;
    }

    /// <summary>Runs the code on a stack that holds, for each value, the fields from which it comes.</summary>
    private void Read(List<Instruction> code, Effects effects, int depth)
    {
        Dictionary<int, Sources> locals = [];
        Dictionary<int, Sources[]> atTargets = [];
        Sources[] stack = [];
        foreach (Instruction next in code)
        {
            if (atTargets.TryGetValue(next.Offset, out Sources[]? other))
            {
                stack = other.Length == stack.Length ? [.. other.Zip(stack, static (a, b) => a.Union(b))] : other;
            }

            int kept = Math.Max(0, stack.Length - next.Pops);
            Sources result = next.Verb switch
            {
                "ldloc" or "ldloca" => locals.GetValueOrDefault(next.Number, []),
                "stloc" => locals[next.Number] = Union(stack[kept..]),
                _ => Run(next, stack[kept..], effects, depth),
            };
            stack = [.. stack[..kept], .. Enumerable.Repeat(result, next.Pushes)];
            if (next.Code.OperandType is OperandType.InlineBrTarget or OperandType.ShortInlineBrTarget)
            {
                atTargets[next.Number] = stack;
                stack = next.Code.FlowControl == FlowControl.Branch ? [] : stack;
            }
        }
    }

    private Sources Run(Instruction next, Sources[] operands, Effects effects, int depth)
    {
        Effects[] called = next.Member is { } member ? [.. _targetsOf(member).Select(method => EffectsOf(method, depth + 1))] : [];
        Sources all = Union(operands), field = next.Member is FieldInfo named ? [KeyOf(named)] : [];
        Sources assigned = next.Verb is "stfld" or "stsfld" ? field : Union(called.Select(static callee => callee.Assigned));
        Sources target = operands is [var first, ..] && (next.Verb is "stfld" or "stelem" or "stind" or "stobj"
            || next.Member is MethodInfo { IsStatic: false }) ? first : [];
        effects.Assigned = effects.Assigned.Union(assigned);
        if (next.Verb == "ret")
        {
            effects.Returned = effects.Returned.Union(all);
        }
        else if (next.Code.FlowControl == FlowControl.Cond_Branch
            || (!(target.IsEmpty && assigned.IsEmpty) && !(next.Member?.DeclaringType is { } type && MachineFields.IsHarmless(type))))
        {
            // A value that goes back to where it came from is only updated.
            effects.Used = effects.Used.Union(all.Except(target).Except(assigned));
        }

        if (next.Verb == "stelem")
        {
            _filledArrays.UnionWith(target);
        }

        return Union([all, field, .. called.Select(static callee => callee.Returned)]);
    }

    /// <summary>The fields that reach a method's result, those that reach a condition or another field, and those it assigns.</summary>
    private sealed class Effects
    {
        public Sources Returned { get; set; } = [];

        public Sources Used { get; set; } = [];

        public Sources Assigned { get; set; } = [];
    }
}
