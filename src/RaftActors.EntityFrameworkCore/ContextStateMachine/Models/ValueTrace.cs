using System.Collections;
using System.Reflection;
using System.Text;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// Follows a value, and all that is computed from it, through one method and the methods that it is passed to. Code that is not read, such
/// as the framework's, is assumed to keep it: in its result, in the object that it changes, and in what it gets by reference.
/// </summary>
internal sealed class ValueTrace(ContextParts parts, MethodFlow flow, int depth, ValueTrace.Cache cache)
{
    public const int MaxDepth = 6;

    private readonly HashSet<int> _followed = [];
    private readonly HashSet<(int At, int Operand)> _filled = [];

    /// <summary>The calls, fields and returns that get the value. An <c>ldarg</c> means that it is written into that argument.</summary>
    public HashSet<Instruction> Ends { get; } = new(ReferenceEqualityComparer.Instance);

    // The clocks of Microsoft.Extensions and ASP.NET Core are read like the application's own.
    public static bool IsReadable(MethodBase method) =>
        method.DeclaringType is { IsArray: false } owner && (ReachableCode.IsOfApplication(owner) || method.Name == "get_UtcNow");

    /// <summary>Follows the values that these instructions push.</summary>
    public ValueTrace Follow(params IEnumerable<int> loads)
    {
        foreach ((int at, int operand) in loads.Where(_followed.Add).SelectMany(flow.UsesOf))
        {
            Instruction user = flow.Code[at];
            switch (user)
            {
                case { Verb: "stloc" or "starg" }:
                    Follow(flow.LoadsAfter(at, user));
                    break;
                case { Verb: "ret" or "stsfld" }:
                    Ends.Add(user);
                    break;
                case { Verb: "stfld" } when operand > 0:
                    FillField(at);
                    FollowInitialized(at);
                    break;
                case { Verb: "stelem" or "stind" or "stobj" } when operand > 0:
                    Fill(at, 0);
                    break;
                case { Member: FieldInfo or MethodInfo { IsSpecialName: true, IsStatic: false, IsAbstract: false } }
                    when operand == 0 && parts.HasSeparateFields(user.Member.DeclaringType!):
                    break;
                case { Verb: "call" or "callvirt" or "newobj", Member: MethodBase called }:
                    Pass(at, operand, called);
                    break;
                default:
                    Follow(at);
                    break;
            }
        }

        return this;
    }

    /// <summary>Continues after a call, from an end that the value has in the called method.</summary>
    public ValueTrace Resume(int at, MethodBase called, Instruction end)
    {
        if (end.Verb == "ret" || (end is { Verb: "ldarg", Number: 0 } && flow.Code[at].Verb == "newobj"))
        {
            Follow(at);
        }
        else if (end.Verb == "ldarg")
        {
            Fill(at, end.Number - ShiftOf(at, called));
        }
        else
        {
            Ends.Add(end);
        }

        return this;
    }

    private static bool IsOfEf(MethodBase method) =>
        method.DeclaringType!.Namespace?.StartsWith("Microsoft.EntityFrameworkCore", StringComparison.Ordinal) == true;

    // Loggers and meters give nothing back, and the builder of an asynchronous method only its result.
    private static bool KeepsNothing(MethodBase method) =>
        method.DeclaringType!.Namespace?.Split('.') is ["System", "Diagnostics", ..] or ["Microsoft", "Extensions", "Logging", ..]
        || (method.DeclaringType.Name.Contains("MethodBuilder", StringComparison.Ordinal) && method.Name != "SetResult");

    private static bool MayChangeReceiver(MethodBase method) => method is not MethodInfo { DeclaringType: { } owner } function
        || function.ReturnType == typeof(void) || owner == typeof(StringBuilder)
        || (owner != typeof(string) && owner.IsAssignableTo(typeof(IEnumerable))
            && method.Name is not ("get_Item" or "TryGetValue" or "Contains" or "ContainsKey" or "IndexOf"));

    // A constructor has one argument more than newobj has operands, and a static method one less than the call of its delegate.
    private int ShiftOf(int at, MethodBase called) => called.GetParameters().Length + (called.IsStatic ? 0 : 1) - flow.Code[at].Pops;

    private IEnumerable<MethodBase> CalleesOf(int at) => depth < MaxDepth ? parts.TargetsOf(flow, at).Where(IsReadable) : [];

    private void Pass(int at, int operand, MethodBase called)
    {
        int firstArgument = flow.Code[at].Pops - called.GetParameters().Length;
        MethodBase[] targets = [.. CalleesOf(at).Where(static target => !target.IsAbstract)];
        foreach (MethodBase target in targets)
        {
            Array.ForEach(EndsIn(target, operand + ShiftOf(at, target)), end => Resume(at, target, end));
        }

        bool isSetter = called.IsSpecialName && called.Name.StartsWith("set_", StringComparison.Ordinal);
        if (operand >= firstArgument && (isSetter || targets is []))
        {
            Ends.Add(flow.Code[at]);
        }

        if (operand >= firstArgument && isSetter && !called.IsStatic)
        {
            FollowInitialized(at);
        }

        if (!IsReadable(called) && targets is [] && !KeepsNothing(called) && !IsOfEf(called))
        {
            if (firstArgument == 1 && operand > 0 && MayChangeReceiver(called))
            {
                Fill(at, 0);
            }

            foreach (ParameterInfo other in called.GetParameters().Where(p => firstArgument + p.Position != operand))
            {
                ShareWith(at, firstArgument + other.Position, other);
            }
        }

        // In a field of the context or of a service, the value says nothing about the other fields.
        if (called is not ConstructorInfo || !parts.Has(called.DeclaringType!))
        {
            Follow(at);
        }
    }

    private void ShareWith(int at, int operand, ParameterInfo parameter)
    {
        if (parameter is { ParameterType.IsByRef: true, IsIn: false } || parameter.ParameterType.Name == typeof(Span<>).Name)
        {
            Fill(at, operand);
        }

        // A lambda, such as that of ForEach, may be called with the value.
        Ends.UnionWith(
            from origin in flow.OriginsOf(at, operand)
            from function in flow.OriginsOf(origin, 1)
            where flow.Code[function].Verb is "ldftn" or "ldvirtftn"
            from lambda in CalleesOf(function)
            from argument in lambda.GetParameters()
            from end in EndsIn(lambda, argument.Position + (lambda.IsStatic ? 0 : 1))
            where end.Member is not null
            select end);
    }

    /// <summary>Follows the object or the variable that an operand refers to, because the value has been written into it.</summary>
    private void Fill(int at, int operand)
    {
        foreach (int origin in _filled.Add((at, operand)) ? flow.OriginsOf(at, operand) : [])
        {
            Instruction holder = flow.Code[origin];
            Follow(origin);
            switch (holder)
            {
                case { Verb: "ldloc" or "ldloca" or "ldarga" }:
                    flow.StoresBefore(origin).Where(store => holder.Verb == "ldloc" || flow.OriginsOf(store, 0).Any(IsView))
                        .ToList().ForEach(store => Fill(store, 0));
                    Follow(flow.LoadsAfter(at, holder));
                    break;
                case { Verb: "ldarg" }:
                    Ends.Add(holder);
                    Follow(flow.LoadsAfter(at, holder));
                    break;
                case { Member: FieldInfo }:
                    FillField(origin);
                    break;
                case { Member: MethodInfo getter } when IsReadable(getter):
                    CalleesOf(origin).ToList().ForEach(target => Array.ForEach(EndsIn(target, null), end => Resume(origin, target, end)));
                    break;
                case { Member: MethodInfo part }
                    when !IsOfEf(part) && (part.IsSpecialName || IsView(origin) || part.ReturnType == part.DeclaringType):
                case { Verb: "ldelem" or "ldelema" or "ldind" or "castclass" or "isinst" }:
                    Fill(origin, 0);
                    break;
            }
        }
    }

    // Unlike other structs, a span is no copy: what is written into it reaches the collection that it was taken from.
    private bool IsView(int at) => flow.Code[at].Member is MethodInfo { ReturnType: { IsByRef: true } or { IsByRefLike: true } };

    private void FillField(int at)
    {
        Ends.Add(flow.Code[at]);
        if (flow.Code[at].Member is FieldInfo { IsStatic: false, DeclaringType: { } owner }
            && !parts.HasSeparateFields(owner) && !parts.IsEntity(owner))
        {
            Fill(at, 0);
        }
    }

    // An object initializer acts like a constructor: the new object may be serialized as a whole.
    private void FollowInitialized(int at) => Follow(flow.OriginsOf(at, 0).Where(origin =>
        flow.Code[origin].Member is ConstructorInfo { DeclaringType: { Name: not ['<', ..] } type }
        && !parts.Has(type) && !parts.IsEntity(type)));

    /// <summary>The ends of a value in an argument; for null, those of a value that the caller writes into the result.</summary>
    private Instruction[] EndsIn(MethodBase method, int? argument)
    {
        if (!cache.TryGetValue((method, argument, depth), out Instruction[]? ends))
        {
            MethodFlow inner = parts.FlowOf(method);
            ValueTrace trace = new(parts, inner, depth + 1, cache);
            trace.Follow(inner.IndexesOf(load => load.Number == argument && load.Verb is "ldarg" or "ldarga"));
            inner.IndexesOf(end => argument is null && end.Verb == "ret").ToList().ForEach(end => trace.Fill(end, 0));
            cache[(method, argument, depth)] = ends = [.. trace.Ends];
        }

        return ends;
    }

    /// <summary>What earlier traces have found in called methods.</summary>
    internal sealed class Cache : Dictionary<(MethodBase Method, int? Argument, int Depth), Instruction[]>;
}
