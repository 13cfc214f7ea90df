using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Queries;

/// <summary>The fields that some methods of a state machine use, with all of the application's code that they may call.</summary>
internal sealed class ReachableCode
{
    public const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly Dictionary<short, OperandType> Operands = typeof(OpCodes).GetFields()
        .Select(static field => (OpCode)field.GetValue(null)!).ToDictionary(static code => code.Value, static code => code.OperandType);

    private static readonly ConcurrentDictionary<Assembly, bool> Assemblies = new();

    private readonly Type _machine;
    private readonly HashSet<(Module, int)> _seen = [];
    private readonly HashSet<(Module, int)> _written = [];
    private readonly HashSet<MethodBase> _called = [];
    private readonly Stack<MethodBase> _unread = [];

    public ReachableCode(Type machine, IEnumerable<MethodBase> roots)
    {
        _machine = machine;
        Add(roots);
        while (_unread.TryPop(out MethodBase? method))
        {
            Read(method);
        }
    }

    /// <summary>Those of the state machine, and the application's static ones. Nothing else leads to what outlives a call.</summary>
    public HashSet<FieldInfo> Fields { get; } = [];

    public bool UsesThreads { get; private set; }

    public static bool IsOfApplication(Type type) => Assemblies.GetOrAdd(
        type.Assembly,
        static assembly => !ApplicationTypes.IsFramework(assembly) && assembly.GetName().Name!.Split('.')
            is not (["Dapper" or "Serilog" or "NLog", ..] or ["RaftActors"] or ["RaftActors", "Sqlite" or "Protocol"]));

    public static IEnumerable<Type> WithBases(Type? type) =>
        type is null || type == typeof(object) ? [] : [type, .. WithBases(type.BaseType)];

    /// <summary>Whether it may assign the field outside of a constructor.</summary>
    public bool Writes(FieldInfo field) => !field.IsInitOnly && _written.Contains((field.Module, field.MetadataToken));

    /// <summary>The type's subtypes in its own assembly and in the state machine's.</summary>
    public IEnumerable<Type> SubtypesOf(Type type) => type.IsSealed ? [] : WithBases(_machine).Append(type).Where(IsOfApplication)
        .Select(static t => t.Assembly).Distinct().SelectMany(ApplicationTypes.TypesIn)
        .Where(t => WithBases(t.BaseType).Concat(t.GetInterfaces()).Any(type.HasSameMetadataDefinitionAs));

    private void Add(IEnumerable<MethodBase> methods)
    {
        foreach (MethodBase method in methods)
        {
            if (method.DeclaringType is { IsArray: false } type
                && _seen.Add((method.Module, method.MetadataToken)) && IsOfApplication(type))
            {
                _unread.Push(method);
            }
        }
    }

    private void Read(MethodBase method)
    {
        byte[] il = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] ofType = method.DeclaringType!.GetGenericArguments(), ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
        for (int at = 0; at < il.Length;)
        {
            short code = il[at++];
            code = code == OpCodes.Prefix1.Value ? (short)((code << 8) | il[at++]) : code;
            if (Operands[code] == OperandType.InlineField)
            {
                FieldInfo field = method.Module.ResolveField(BitConverter.ToInt32(il, at), ofType, ofMethod)!;
                bool isInitialization = method is ConstructorInfo && method.DeclaringType.IsAssignableTo(field.DeclaringType);
                OnField(field, mayWrite: code != OpCodes.Ldfld.Value && code != OpCodes.Ldsfld.Value && !isInitialization);
            }
            else if (Operands[code] == OperandType.InlineMethod)
            {
                OnCall(method.Module.ResolveMethod(BitConverter.ToInt32(il, at), ofType, ofMethod)!);
            }

            at += Operands[code] switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(il, at)),
                _ => 4,
            };
        }
    }

    private void OnField(FieldInfo field, bool mayWrite)
    {
        Type owner = field.DeclaringType!;
        if (mayWrite)
        {
            _written.Add((field.Module, field.MetadataToken));
        }

        if (owner.Name.StartsWith('<'))
        {
            // The compiler's types: the body of an iterator or asynchronous method is called only by the framework.
            Add(owner.GetMethods(Declared).Where(static method => method.IsVirtual));
        }
        else if ((field.IsStatic || WithBases(_machine).Any(owner.HasSameMetadataDefinitionAs)) && IsOfApplication(owner))
        {
            Fields.Add(field);
        }
    }

    private void OnCall(MethodBase called)
    {
        if (!_called.Add(called))
        {
            return;
        }

        Type owner = called.DeclaringType!;
        UsesThreads |= owner == typeof(Parallel) || owner == typeof(ParallelEnumerable) || owner == typeof(ThreadPool)
            || (owner.Namespace is "System.Threading" or "System.Threading.Tasks"
                && called.Name is "Run" or "Start" or "StartNew" or "ContinueWith" or "Yield" or "Delay");
        if (called.IsConstructor)
        {
            // Libraries call these, as the serializer does with the getters of a result.
            Add(WithBases(owner).Where(IsOfApplication).SelectMany(static type => type.GetMethods(Declared))
                .Where(static method => method.IsVirtual || method.Name.StartsWith("get_", StringComparison.Ordinal)));
        }
        else if (called.IsVirtual && !called.IsFinal)
        {
            IEnumerable<Type> types = IsOfApplication(owner) ? SubtypesOf(owner) : owner.IsAssignableFrom(_machine) ? [_machine] : [];
            Add(types.SelectMany(WithBases).SelectMany(static type => type.GetMethods(Declared))
                .Where(method => method.IsVirtual && method.Name.Split('.')[^1] == called.Name));
        }

        Add([called]);
    }
}
