using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;
using RaftActors.Determinism.Substitutes;

namespace RaftActors.Determinism.Rewriting;

/// <summary>Redirects the calls of one assembly to their substitutes. It changes no type, field or signature.</summary>
internal sealed class CallRewriter(ModuleDefinition module)
{
    private readonly bool _isCollections = module.Name.StartsWith("System.Collections.", StringComparison.Ordinal);
    private readonly Dictionary<MethodReference, Func<Instruction, Instruction[]?>?> _rules = [];

    /// <summary>Returns whether anything has changed.</summary>
    public bool Rewrite() => module.GetTypes().SelectMany(type => type.Methods).Count(m => m.HasBody && Rewrite(m.Body)) > 0;

    private static Instruction Copy(Instruction call) => Instruction.Create(call.OpCode, (MethodReference)call.Operand);

    private static IEnumerable<TypeReference> ArgumentsOf(object member) => (member as IGenericInstance)?.GenericArguments ?? [];

    private bool Rewrite(MethodBody body)
    {
        bool isChanged = false;
        foreach (Instruction call in body.Instructions.Where(i => i.OpCode.OperandType == OperandType.InlineMethod).ToList())
        {
            MethodReference called = (MethodReference)call.Operand;
            if (!_rules.TryGetValue(called, out Func<Instruction, Instruction[]?>? rule))
            {
                _rules[called] = rule = _isCollections ? HashRuleFor(called) : RuleFor(called);
            }

            if (rule?.Invoke(call) is not [var first, .. var rest])
            {
                continue;
            }

            if (!isChanged)
            {
                body.SimplifyMacros();
                isChanged = true;
            }

            // Branches and exception handlers may refer to the instruction, so it stays the first.
            (call.OpCode, call.Operand) = (first.OpCode, first.Operand);
            int at = body.Instructions.IndexOf(call);
            Array.ForEach(rest, next => body.Instructions.Insert(++at, next));
        }

        if (isChanged)
        {
            body.OptimizeMacros();
        }

        return isChanged;
    }

    private Func<Instruction, Instruction[]?>? RuleFor(MethodReference called)
    {
        // The report of a test shows the real time that it took.
        if (module.Name == "xunit.execution.dotnet.dll" && called.DeclaringType.Name == "Stopwatch")
        {
            return null;
        }

        if (SubstituteTable.Find(called) is { } substitute)
        {
            MethodReference target = Import(substitute, [.. ArgumentsOf(called.DeclaringType), .. ArgumentsOf(called)]);
            return call => call.OpCode.Code switch
            {
                Code.Ldftn => [Instruction.Create(OpCodes.Ldftn, target)],
                Code.Ldvirtftn => [Instruction.Create(OpCodes.Pop), Instruction.Create(OpCodes.Ldftn, target)],
                Code.Call when called.Name == ".ctor" => Refused(call),

                // At the end of an await, the task is complete. Only GetAwaiter().GetResult() blocks.
                _ when called.Name == "GetResult" && call.Previous.Previous?.Previous?.Operand is not MethodReference { Name: "GetAwaiter" }
                    => null,
                _ => [Instruction.Create(OpCodes.Call, target)],
            };
        }

        return BannedApis.Contains(called) ? Refused
            : FilterFor(called) is { } filter ? call => call.OpCode.FlowControl == FlowControl.Call ? filter(Copy(call)) : Refused(call)
            : null;
    }

    // These calls stay, with another last argument, result or context.
    private Func<Instruction, Instruction[]>? FilterFor(MethodReference called)
    {
        TypeReference owner = called.DeclaringType.GetElementType();
        if (!owner.FullName.StartsWith("System.", StringComparison.Ordinal))
        {
            return null;
        }

        switch (called.Name, called.Parameters.LastOrDefault()?.ParameterType.Name)
        {
            case ("ConfigureAwait", nameof(Boolean)):
                return call => [Call(typeof(Awaits), nameof(Awaits.Capture)), call];
            case ("ConfigureAwait", nameof(ConfigureAwaitOptions)):
                return call => [Call(typeof(Awaits), nameof(Awaits.CaptureWith)), call];
            case (".ctor", nameof(TaskCreationOptions)):
                return call => [Call(typeof(Awaits), nameof(Awaits.WithoutPool)), call];
            case ("AwaitOnCompleted" or "AwaitUnsafeOnCompleted", _):
            case ("OnCompleted" or "UnsafeOnCompleted", nameof(Action)) when owner.Name.Contains("Awaiter", StringComparison.Ordinal):
                string before = ArgumentsOf(called).FirstOrDefault(owner).Name.StartsWith("Configured", StringComparison.Ordinal)
                    ? nameof(Awaits.BeforeConfiguredAwait)
                    : nameof(Awaits.BeforeAwait);
                return call => [Call(typeof(Awaits), before), call, Call(typeof(Awaits), nameof(Awaits.AfterAwait))];
            case var _ when owner.Name is nameof(Directory) or nameof(DirectoryInfo) && called.ReturnType is TypeSpecification list:
                return call => [call, Call(typeof(Files), nameof(Files.Sorted), ArgumentsOf(list).FirstOrDefault(list.ElementType))];
            default:
                return null;
        }
    }

    private Func<Instruction, Instruction[]?>? HashRuleFor(MethodReference called) => called.Name != nameof(GetHashCode) ? null : call =>
    {
        if (call.Previous.OpCode != OpCodes.Constrained)
        {
            return called.DeclaringType is GenericInstanceType { Name: "IEqualityComparer`1" or "EqualityComparer`1" } comparer
                ? [Call(typeof(StableHashes), nameof(StableHashes.By), comparer.GenericArguments[0])]
                : null;
        }

        if (called.HasParameters || call.Previous.Operand is not GenericParameter key)
        {
            return null;
        }

        (call.Previous.OpCode, call.Previous.Operand) = (OpCodes.Nop, null);
        return [Call(typeof(StableHashes), nameof(StableHashes.Of), key)];
    };

    private Instruction[] Refused(Instruction call) =>
    [
        Instruction.Create(OpCodes.Ldstr, SubstituteTable.SignatureOf((MethodReference)call.Operand)),
        Call(typeof(BannedApis), nameof(BannedApis.Refuse)),
        Copy(call),
    ];

    private Instruction Call(Type type, string method, params TypeReference[] arguments) =>
        Instruction.Create(OpCodes.Call, Import(SubstituteTable.Get(type, method), arguments));

    private MethodReference Import(MethodDefinition method, TypeReference[] arguments)
    {
        if (arguments.Length == 0)
        {
            return module.ImportReference(method);
        }

        GenericInstanceMethod generic = new(module.ImportReference(method));
        Array.ForEach(arguments, generic.GenericArguments.Add);
        return generic;
    }
}
