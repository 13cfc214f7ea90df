using System.Reflection;
using System.Reflection.Emit;
using Sources = System.Collections.Immutable.ImmutableHashSet<(System.Reflection.Module, int)>;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Tells the fields that handlers depend on from those that they only update, such as metrics. It passes each method's
/// <see cref="MethodFlow"/> once, from top to bottom, and gives an estimate from each side.
/// </summary>
internal sealed class DataFlow
{
    private const int MaxCallDepth = 32;

    private readonly Func<MemberInfo, IEnumerable<MethodBase>> _targetsOf;
    private readonly Dictionary<(Module, int), Effects> _methods = [];
    private readonly HashSet<(Module, int)> _seen = [];
    private readonly HashSet<(Module, int)> _used = [];
    private readonly HashSet<(Module, int)> _decisive = [];
    private readonly HashSet<(Module, int)> _filledArrays = [];

    /// <param name="handlers">Where the code begins.</param>
    /// <param name="targetsOf">The methods behind a call, or behind a field that holds a delegate.</param>
    public DataFlow(IEnumerable<MethodBase> handlers, Func<MemberInfo, IEnumerable<MethodBase>> targetsOf)
    {
        _targetsOf = targetsOf;
        foreach (MethodBase handler in handlers)
        {
            _decisive.UnionWith(EffectsOf(handler, 0).Returned);
        }
    }

    /// <summary>The field's value reaches a handler's result or reply, or decides whether it throws.</summary>
    public bool DependsOn(FieldInfo field) => _decisive.Contains(KeyOf(field));

    /// <summary>False only if the field's value goes nowhere but back into the field, or to a harmless service.</summary>
    public bool MayDependOn(FieldInfo field) => DependsOn(field) || _used.Contains(KeyOf(field)) || !_seen.Contains(KeyOf(field));

    public bool FillsArrayIn(FieldInfo field) => _filledArrays.Contains(KeyOf(field));

    private static (Module, int) KeyOf(MemberInfo member) => (member.Module, member.MetadataToken);

    private static Sources Union(IEnumerable<Sources> all) => [.. all.SelectMany(static sources => sources)];

    /// <summary>The first instruction from this offset on that leaves the straight path.</summary>
    private static Instruction? EndOfBlock(List<Instruction> code, int offset) =>
        code.Find(i => i.Offset >= offset && i.Code.FlowControl is not (FlowControl.Next or FlowControl.Call or FlowControl.Meta));

    /// <summary>The first operand is what the instruction changes, and it hands nothing of that to the others.</summary>
    private static bool HasTarget(Instruction next) => next.Verb is "stfld" or "stelem" or "stind" or "stobj"
        || (next.Member is MethodInfo { Name: not ("ForEach" or "CopyTo" or "Copy") } method
            && !(method.IsStatic && ReachableCode.IsOfApplication(method.DeclaringType!))
            && !method.GetParameters().Any(static parameter => parameter.IsOut));

    private Effects EffectsOf(MethodBase method, int depth)
    {
        Effects effects = new();
        if (depth > MaxCallDepth || method.DeclaringType is not { IsArray: false } owner || !ReachableCode.IsOfApplication(owner))
        {
            return effects;
        }

        if (_methods.TryAdd(KeyOf(method), effects))
        {
            Read(new(Instruction.AllOf(method)), effects, depth);
        }

        return _methods[KeyOf(method)];
    }

    /// <summary>Finds, for the value of each instruction, the fields from which it comes.</summary>
    private void Read(MethodFlow flow, Effects effects, int depth)
    {
        Sources[] values = [.. Enumerable.Repeat(Sources.Empty, flow.Code.Count)];
        foreach ((int at, Instruction next) in flow.Code.Index())
        {
            Sources[] operands = [.. flow.OperandsOf(at).Select(SourcesOf)];
            values[at] = next.Verb switch
            {
                "ldloc" or "ldloca" => SourcesOf(flow.StoresBefore(at)),
                "stloc" => Union(operands),
                _ => Run(next, operands, effects, depth),
            };
            if (next.Code.FlowControl == FlowControl.Cond_Branch && !values[at].IsEmpty)
            {
                OnCondition(flow.Code, next, values[at], effects);
            }
        }

        Sources SourcesOf(IEnumerable<int> instructions) => Union(instructions.Select(at => values[at]));
    }

    private void OnCondition(List<Instruction> code, Instruction branch, Sources condition, Effects effects)
    {
        _used.UnionWith(condition);
        Instruction? guarded = EndOfBlock(code, branch.Offset + 1);
        if (guarded?.Verb == "throw" || EndOfBlock(code, branch.Number)?.Verb == "throw")
        {
            _decisive.UnionWith(condition);
        }
        else if (guarded?.Verb == "ret" && guarded.Offset < branch.Number)
        {
            effects.Returned = effects.Returned.Union(condition);
        }
    }

    private Sources Run(Instruction next, Sources[] operands, Effects effects, int depth)
    {
        Effects[] called = next.Member is { } member ? [.. _targetsOf(member).Select(method => EffectsOf(method, depth + 1))] : [];
        Sources all = Union(operands), field = next.Member is FieldInfo named ? [KeyOf(named)] : [];
        Sources assigned = next.Verb is "stfld" or "stsfld" ? field : Union(called.Select(static callee => callee.Assigned));
        Sources target = operands is [var first, ..] && HasTarget(next) ? first : [];
        effects.Assigned = effects.Assigned.Union(assigned);
        _seen.UnionWith(field);
        if (next.Verb == "ret")
        {
            effects.Returned = effects.Returned.Union(all);
        }
        else if (next.Member is MethodBase { DeclaringType: { } owner } ? !MachineFields.IsShareable(owner) : next.Verb is ['s', 't', ..])
        {
            // A value that goes back to where it came from is only updated.
            _used.UnionWith(all.Except(target).Except(assigned));
        }

        if (next.Member is { Name: nameof(CommittedEntry.Reply) } reply && reply.DeclaringType == typeof(CommittedEntry))
        {
            _decisive.UnionWith(all);
        }
        else if (next.Verb == "stelem")
        {
            _filledArrays.UnionWith(target);
        }

        return Union([all, field, .. called.Select(static callee => callee.Returned)]);
    }

    /// <summary>The fields that reach a method's result, and those that it assigns.</summary>
    private sealed class Effects
    {
        public Sources Returned { get; set; } = [];

        public Sources Assigned { get; set; } = [];
    }
}
