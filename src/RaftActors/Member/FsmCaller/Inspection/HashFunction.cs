using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Text.RegularExpressions;
using RaftActors.Hashing;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Identifies an application's hash function by its IL, with names in place of tokens, so the same source gives the same number on every
/// platform. The function is <c>StateHash</c>, the statements that use a hash field, all that those call, and the types that they read.
/// </summary>
/// <remarks>
/// A hash field is one that the function reads, and that holds unsigned numbers or that no result and no answer depends on. Any other
/// field is state: an edit of the code that updates it has to show as a mismatch.
/// </remarks>
internal sealed partial class HashFunction(Type machine, Predicate<FieldInfo> isState)
{
    // Generic code can expand without end.
    private const int MaxParts = 2000;

    private static readonly ConcurrentDictionary<(Type, MethodInfo), ulong?> Known = new();

    private readonly HashSet<MemberInfo> _seen = [];
    private readonly Queue<MemberInfo> _unread = [];
    private readonly SortedSet<string> _parts = new(StringComparer.Ordinal);

    /// <summary>Null if the code cannot be read, as when it refers to an assembly that was not deployed.</summary>
    public static ulong? Of(Type machine, MethodInfo hash) => Known.GetOrAdd((machine, hash), _ =>
    {
        // A query that returns the hash is no evidence about its fields.
        Lazy<DataFlow?> flow = new(() => Inspection.Attempt(() => new ReachableCode(
            machine,
            Handlers(machine, "Apply").Concat(
                Handlers(machine, "Answer", "Query").Where(query => !new ReachableCode(machine, [query]).Includes(hash)))).Flow));
        return new HashFunction(machine, field => flow.Value?.DependsOn(field) == true).Identify([hash]);
    });

    /// <summary>Identifies the code that applies commands in the same way. It misses logic that is injected, and is not cached.</summary>
    public static ulong? OfHandlers(Type machine) => new HashFunction(machine, static _ => true).Identify(Handlers(machine, "Apply"));

    private static IEnumerable<MethodInfo> Handlers(Type machine, params string[] names) =>
        MachineFields.HandlersOf(machine).Where(handler => names.Contains(handler.Contract.Name)).Select(static handler => handler.Method);

    // The compiler numbers its lambdas and iterators through the whole class.
    [GeneratedRegex(@"(?<=__(DisplayClass)?|\|)\d+(_\d+)?", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Ordinals();

    private static bool IsUnsigned(Type type) => type == typeof(ulong) || type == typeof(uint);

    private static bool Uses(MemberInfo? member, FieldInfo field) => member?.HasSameMetadataDefinitionAs(field) == true
        || (member is MethodInfo { Name: ['g' or 's', 'e', 't', '_', .. var property] } && field.Name == $"<{property}>k__BackingField");

    private static bool EndsStatement(Instruction last) =>
        last.Pushes == 0 && last.Code.FlowControl is not (FlowControl.Branch or FlowControl.Meta);

    private static string NameOf(Type type) => type.HasElementType
        ? $"{NameOf(type.GetElementType()!)}[]"
        : $"{type.Name}{string.Concat(type.GenericTypeArguments.Select(argument => $"<{NameOf(argument)}>"))}";

    private static IEnumerable<MethodBase> MethodsOf(Type type) =>
    [
        .. type.GetMethods(ReachableCode.Declared),
        .. type.GetConstructors(ReachableCode.Declared),
        .. type.GetNestedTypes(ReachableCode.Declared).Where(static nested => nested.Name.StartsWith('<')).SelectMany(MethodsOf),
    ];

    private ulong? Identify(IEnumerable<MethodInfo> roots) => Inspection.Attempt<ulong?>(() =>
    {
        Add(roots);
        ReadAll();
        return Fnv.Hash(Ordinals().Replace(string.Join('\n', _parts), string.Empty));
    });

    private void Add(IEnumerable<MemberInfo> members)
    {
        foreach (MemberInfo member in members.Where(member => _seen.Count < MaxParts && _seen.Add(member)))
        {
            _unread.Enqueue(member);
        }
    }

    private void ReadAll()
    {
        while (_unread.TryDequeue(out MemberInfo? member))
        {
            Type? owner = member.DeclaringType is { IsArray: false } own && ReachableCode.IsOfApplication(own) ? own : null;
            if (member is Type type)
            {
                ReadShape(type);
            }
            else if (member is MethodBase method && owner is not null)
            {
                Read(method, Instruction.AllOf(method));
                Add(OthersBehind(method, owner));
            }
            else if (member is FieldInfo field && owner is { Name: not ['<', ..] })
            {
                // The compiler's own classes hold only local variables and cached lambdas.
                ReadField(field, owner);
            }
        }
    }

    private IEnumerable<MethodBase> OthersBehind(MethodBase method, Type owner) =>
        method.IsConstructor && owner.Name.StartsWith('<') ? MethodsOf(owner)
        : !method.IsVirtual || method.IsFinal ? []
        : (owner.IsAssignableFrom(machine) ? ReachableCode.WithBases(machine) : ApplicationTypes.TypesIn(owner.Assembly))
            .Where(owner.IsAssignableFrom).SelectMany(MethodsOf)
            .Where(other => other.IsVirtual && other.Name.Split('.')[^1] == method.Name);

    private static string DeclarationOf(FieldInfo field) =>
        FormattableString.Invariant($"{field.Name} {(field.IsLiteral ? field.GetRawConstantValue() : NameOf(field.FieldType))}");

    /// <summary>A serializer or <c>ToString</c> sees a type's members and names, and a cast sees the numbers of an enum.</summary>
    private void ReadShape(Type type)
    {
        Add(type.HasElementType ? [type.GetElementType()!] : type.GenericTypeArguments);
        if (!type.HasElementType && ReachableCode.IsOfApplication(type))
        {
            FieldInfo[] fields = [.. type.GetFields(ReachableCode.Declared).OrderBy(static field => field.MetadataToken)];
            _parts.Add($"{type.Name}: {string.Join(' ', fields.Select(DeclarationOf))}");
            Add(fields.Select(static field => field.FieldType).Append(type.BaseType ?? type));
        }
    }

    /// <summary>Adds the statements that use a hash field, and the initializer of a constant.</summary>
    private void ReadField(FieldInfo field, Type owner)
    {
        Add([field.FieldType]);
        bool holdsHash = IsUnsigned(ApplicationTypes.Flatten(field.FieldType).Last()) || !isState(field);
        bool isConstant = field is { IsStatic: true, IsInitOnly: true };
        IEnumerable<Type> types = owner.IsAssignableFrom(machine) ? ReachableCode.WithBases(machine) : [owner];
        foreach (MethodBase method in types.SelectMany(MethodsOf).Where(method => holdsHash || (isConstant && method is ConstructorInfo)))
        {
            List<Instruction> code = Instruction.AllOf(method);
            for (int start = 0, end = 0; end < code.Count; end++)
            {
                if (EndsStatement(code[end]))
                {
                    List<Instruction> statement = code[start..(start = end + 1)];
                    if (statement.Exists(instruction => Uses(instruction.Member, field)))
                    {
                        Read(method, statement);
                        Add(code.Select(static one => one.Member).OfType<MethodInfo>().Where(static m => IsUnsigned(m.ReturnType)));
                    }
                }
            }
        }
    }

    private void Read(MethodBase method, List<Instruction> code)
    {
        byte[] il = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] ofType = method.DeclaringType!.GetGenericArguments(), ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
        _parts.Add(string.Join(' ', code.Where(static one => one.Code != OpCodes.Nop).Select(one => $"{one.Code.Name} {OperandOf(one)}")));
        Add(code.Select(static instruction => instruction.Member).OfType<MemberInfo>());

        string OperandOf(Instruction instruction) => instruction.Code.OperandType switch
        {
            OperandType.InlineNone or OperandType.InlineSig or OperandType.InlineSwitch => string.Empty,
            OperandType.InlineBrTarget or OperandType.ShortInlineBrTarget =>
                code.FindIndex(target => target.Offset == instruction.Number).ToString(CultureInfo.InvariantCulture),
            OperandType.InlineI8 or OperandType.InlineR => Convert.ToHexString(il, instruction.Offset + instruction.Code.Size, 8),
            OperandType.InlineString => method.Module.ResolveString(instruction.Number),
            OperandType.InlineType => NameOf(method.Module.ResolveType(instruction.Number, ofType, ofMethod)),
            OperandType.InlineTok => method.Module.ResolveMember(instruction.Number, ofType, ofMethod)!.Name,

            // The application may move its members to other classes.
            _ when instruction.Member is { DeclaringType: { } owner } member =>
                ReachableCode.IsOfApplication(owner) ? member.Name : $"{NameOf(owner)}.{member.Name}",
            _ => instruction.Number.ToString(CultureInfo.InvariantCulture),
        };
    }
}
