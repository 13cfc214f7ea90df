using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>The fields that some methods of a state machine use, with all of the application's code that they may call.</summary>
internal sealed class ReachableCode
{
    public const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Assembly, bool> Assemblies = new();

    // How the names of the framework's methods begin that leave a container as it is. All others count as changing it.
    private static readonly string[] Readers =
    [
        "get_", "Get", "TryGet", "Contains", "Peek", "TryPeek", "To", "Find", "Exists", "IndexOf", "LastIndexOf", "BinarySearch", "CopyTo",
        "ForEach", "TrueForAll", "ConvertAll", "Slice", "AsReadOnly", "Is", "Overlaps", "SetEquals", "Equals", "Dispose", "Serialize",
        "Join", "Concat", "Select", "Element", "Attribute", "Descendants", "Field", "Read", "op_Explicit",
    ];

    private readonly Type _machine;
    private readonly MethodBase[] _roots;
    private readonly List<(FieldInfo Field, MethodBase Target)> _delegates;
    private readonly HashSet<(Module, int)> _seen = [];
    private readonly HashSet<(Module, int)> _used = [];
    private readonly HashSet<(Module, int)> _written = [];
    private readonly HashSet<(Module, int)> _assigned = [];
    private readonly HashSet<(Module, int)> _touched = [];
    private readonly Dictionary<(Module, int), bool> _getsNewObject = [];
    private readonly HashSet<MethodBase> _called = [];
    private readonly Stack<MethodBase> _unread = [];
    private bool _writesArrays;

    /// <param name="machine">The class of the state machine.</param>
    /// <param name="roots">Where the code begins.</param>
    /// <param name="delegates">Code that uses one of these fields counts as calling its target.</param>
    public ReachableCode(Type machine, IEnumerable<MethodBase> roots, List<(FieldInfo Field, MethodBase Target)>? delegates = null)
    {
        (_machine, _roots, _delegates) = (machine, [.. roots], delegates ?? []);
        Add(_roots);
        while (_unread.TryPop(out MethodBase? method))
        {
            Read(method);
        }
    }

    /// <summary>Those of the state machine, and the application's static ones. Nothing else leads to what outlives a call.</summary>
    public HashSet<FieldInfo> Fields { get; } = [];

    public bool UsesThreads { get; private set; }

    public DataFlow Flow =>
        field ??= new(_roots, member => member is MethodBase called ? [called, .. OverridesOf(called)] : TargetsIn(member));

    /// <summary>The application's types that it asks a service provider for.</summary>
    public IEnumerable<Type> Services => _called
        .Where(static m => m is { IsGenericMethod: true, Name: "GetService" or "GetRequiredService" })
        .Select(static m => m.GetGenericArguments()[0]).Where(static type => !type.ContainsGenericParameters && IsOfApplication(type));

    public static bool IsOfApplication(Type type) => Assemblies.GetOrAdd(
        type.Assembly,
        static assembly => !ApplicationTypes.IsFramework(assembly) && assembly.GetName().Name!.Split('.')
            is not (["Dapper" or "Serilog" or "NLog", ..] or ["RaftActors"]
                or ["RaftActors", "Sqlite" or "Protocol" or "EntityFrameworkCore"]));

    /// <summary>Unlike <see cref="IsOfApplication"/>, this leaves out other people's libraries, by the assembly's first name.</summary>
    public static bool IsWrittenWith(Type machine, Type type) => IsOfApplication(type) && (type.Assembly == machine.Assembly
        || type.Assembly.FullName!.Split('.', ',')[0] == machine.Assembly.FullName!.Split('.', ',')[0]);

    public static IEnumerable<Type> WithBases(Type? type) =>
        type is null || type == typeof(object) ? [] : [type, .. WithBases(type.BaseType)];

    /// <summary>The methods and constructors that the type and its base classes in the application declare.</summary>
    public static IEnumerable<MethodBase> MethodsOf(Type type) =>
        WithBases(type).Where(IsOfApplication).SelectMany(static t => t.GetMembers(Declared)).OfType<MethodBase>();

    public bool Includes(MethodBase method) => _seen.Contains((method.Module, method.MetadataToken));

    /// <summary>Whether it may read or assign the field, of whichever object.</summary>
    public bool Uses(FieldInfo field) => _used.Contains((field.Module, field.MetadataToken));

    /// <summary>Whether it may change some object of this type of the framework.</summary>
    public bool Changes(Type type) =>
        (type.Namespace is not ("System.Collections.Immutable" or "System.Collections.Frozen") || type.IsNested)
        && ((type.IsArray && _writesArrays) || type.GetFields().Any(Writes)
            || _called.OfType<MethodInfo>().Any(method => !IsReader(method) && ActsOn(method, type)));

    /// <summary>Whether it may assign the field outside of a constructor.</summary>
    public bool Writes(FieldInfo field) => !field.IsInitOnly && _written.Contains((field.Module, field.MetadataToken));

    /// <summary>Like <see cref="Writes"/>, but taking the field's address is not enough: reading a struct does that too.</summary>
    public bool Assigns(FieldInfo field) => _assigned.Contains((field.Module, field.MetadataToken));

    /// <summary>Whether all that it assigns to the field are objects that it has just created.</summary>
    public bool AssignsNewObject(FieldInfo field) => _getsNewObject.GetValueOrDefault((field.Module, field.MetadataToken));

    public bool Creates(Type type) => _called.Any(method => method.IsConstructor && method.DeclaringType == type);

    public bool Calls(Type type) => _called.Any(m => IsOfApplication(m.DeclaringType!) && HasMethodsOf(type, m.DeclaringType!));

    public bool Calls(Func<MethodBase, bool> isIt) => _called.Any(isIt);

    /// <summary>Whether it does nothing with one of its <see cref="Fields"/> but look into the collection there.</summary>
    public bool OnlyLooksInto(FieldInfo field) => !_touched.Contains((field.Module, field.MetadataToken));

    /// <summary>The type's subtypes in its own assembly and in the state machine's.</summary>
    public IEnumerable<Type> SubtypesOf(Type type) => type.IsSealed ? [] : WithBases(_machine).Append(type).Where(IsOfApplication)
        .Select(static t => t.Assembly).Distinct().SelectMany(ApplicationTypes.TypesIn)
        .Where(t => WithBases(t.BaseType).Concat(t.GetInterfaces()).Any(type.HasSameMetadataDefinitionAs));

    // The code of a generic class that is called through an interface is read without its type arguments.
    private static bool HasMethodsOf(Type type, Type owner) => type.IsAssignableTo(owner)
        || (owner.ContainsGenericParameters && WithBases(type).Concat(type.GetInterfaces()).Any(owner.HasSameMetadataDefinitionAs));

    private static bool IsReader(MethodInfo method) => method.DeclaringType!.Namespace == "System.Linq"
        || method.ReturnType.Name == typeof(ReadOnlySpan<>).Name
        || (Readers.Any(prefix => method.Name.StartsWith(prefix, StringComparison.Ordinal))
            && !method.Name.StartsWith("GetOr", StringComparison.Ordinal) && method.ReturnType is { IsByRef: false, IsByRefLike: false });

    private static bool ActsOn(MethodInfo method, Type type)
    {
        Type owner = method.DeclaringType!;
        if (!owner.IsArray && IsOfApplication(owner))
        {
            return false;
        }

        // A table or a document is changed through its rows and nodes.
        return !method.IsStatic
            ? HasMethodsOf(type, owner) || (owner.Namespace == type.Namespace
                && type.Namespace is "System.Data" or "System.Text.Json.Nodes" or "System.Xml.Linq" or "Newtonsoft.Json.Linq")
            : method.GetParameters() is [{ ParameterType: var first }, ..] && first != typeof(object)
                && !first.Name.StartsWith(nameof(IEnumerable<>), StringComparison.Ordinal) && HasMethodsOf(type, first);
    }

    // Whether the next call after taking a field's address counts atomically.
    private static bool IsCountedAt(List<Instruction> code, int at) =>
        code.Skip(at).FirstOrDefault(static next => next.Member is MethodBase)?.Member is { Name: "Increment" or "Add" } called
        && called.DeclaringType == typeof(Interlocked);

    private void Add(IEnumerable<MethodBase> methods)
    {
        foreach (MethodBase method in methods)
        {
            if (method.DeclaringType is { IsArray: false } type && IsOfApplication(type) && _seen.Add((method.Module, method.MetadataToken)))
            {
                _unread.Push(method);
            }
        }
    }

    private void Read(MethodBase method)
    {
        List<Instruction> code = Instruction.AllOf(method);
        Lazy<MethodFlow> flow = new(() => new(code), LazyThreadSafetyMode.None);
        foreach ((int at, Instruction instruction) in code.Index())
        {
            _writesArrays |= instruction.Verb is "ldelema" or "stelem";
            if (instruction.Member is FieldInfo field)
            {
                bool isInitialization = method is ConstructorInfo && method.IsStatic == field.IsStatic
                    && method.DeclaringType!.IsAssignableTo(field.DeclaringType);
                bool isLoad = instruction.Code == OpCodes.Ldfld || instruction.Code == OpCodes.Ldsfld;
                OnField(field, mayWrite: !isLoad && !isInitialization);
                if (!isLoad && !isInitialization && (instruction.Verb is "stfld" or "stsfld" || IsCountedAt(code, at)))
                {
                    _assigned.Add((field.Module, field.MetadataToken));
                }

                if (instruction.Code == OpCodes.Stfld)
                {
                    (Module, int) key = (field.Module, field.MetadataToken);
                    _getsNewObject[key] = _getsNewObject.GetValueOrDefault(key, true) && code[at - 1].Verb is "newobj" or "newarr"
                        && !code.Exists(other => other.Targets.Contains(instruction.Offset));
                }

                if (Fields.Contains(field) && !(isLoad && Lookups.OnlyRead(flow.Value, at)))
                {
                    _touched.Add((field.Module, field.MetadataToken));
                }
            }
            else if (instruction.Member is ConstructorInfo chained && instruction.Code == OpCodes.Call
                && _machine.IsAssignableTo(method.DeclaringType) && _machine.IsAssignableTo(chained.DeclaringType))
            {
                // A constructor of the state machine calls that of its base class, which creates no further object.
                Add([chained]);
            }
            else if (instruction.Member is MethodBase called)
            {
                OnCall(called);
            }
        }
    }

    private void OnField(FieldInfo field, bool mayWrite)
    {
        Type owner = field.DeclaringType!;
        _used.Add((field.Module, field.MetadataToken));
        if (mayWrite)
        {
            _written.Add((field.Module, field.MetadataToken));
        }

        foreach (MethodBase target in TargetsIn(field))
        {
            OnCall(target);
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
            Add(MethodsOf(owner).Where(static method => method.IsVirtual || method.Name.StartsWith("get_", StringComparison.Ordinal)));
        }

        Add([.. OverridesOf(called), called]);
    }

    private IEnumerable<MethodBase> TargetsIn(MemberInfo field) =>
        _delegates.Where(held => held.Field.HasSameMetadataDefinitionAs(field)).Select(static held => held.Target);

    private IEnumerable<MethodBase> OverridesOf(MethodBase called)
    {
        Type owner = called.DeclaringType!;
        IEnumerable<Type> types = !called.IsVirtual || called.IsFinal ? []
            : IsOfApplication(owner) ? SubtypesOf(owner)
            : owner.IsAssignableFrom(_machine) ? [_machine]
            : [];
        return types.SelectMany(WithBases).SelectMany(static type => type.GetMethods(Declared))
            .Where(method => method.IsVirtual && method.Name.Split('.')[^1] == called.Name);
    }
}
