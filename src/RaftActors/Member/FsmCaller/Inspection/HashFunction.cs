using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Text;
using System.Text.RegularExpressions;
using RaftActors.Hashing;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Identifies an application's <c>StateHash</c> by its IL, with names in place of tokens. The same source gives the same number on every
/// platform and runtime, however it is published, and whatever else has changed in its assembly.
/// </summary>
/// <remarks>A hash that is updated incrementally is defined by the statements that update it, so these count too.</remarks>
internal sealed partial class HashFunction
{
    // Generic code can expand without end.
    private const int MaxParts = 2000;

    private static readonly ConcurrentDictionary<(Type, MethodInfo), ulong> Known = new();

    private readonly Type _machine;
    private readonly HashSet<MemberInfo> _seen = [];
    private readonly Queue<MemberInfo> _unread = [];
    private readonly SortedSet<string> _parts = new(StringComparer.Ordinal);
    private bool _isFormatting;

    private HashFunction(Type machine) => _machine = machine;

    public static ulong Of(Type machine, MethodInfo hash) =>
        Known.GetOrAdd((machine, hash), static key => Identify(key.Item1, [key.Item2]));

    /// <summary>The same for all that applies commands. It misses logic that is injected, and is not cached.</summary>
    public static ulong OfHandlers(Type machine) => Identify(
        machine, [.. ReachableCode.WithBases(machine).SelectMany(MethodsOf).Where(static method => method.Name.Split('.')[^1] == "Apply")]);

    private static ulong Identify(Type machine, MethodBase[] roots)
    {
        try
        {
            return Fnv.Hash(Encoding.UTF8.GetBytes(new HashFunction(machine).Describe(roots)));
        }
        catch (Exception e) when (e is IOException or TypeLoadException or ArgumentException or MissingMemberException)
        {
            // Some of the code names an assembly that was not deployed. Only the same binary is then known to hash alike.
            return Fnv.Hash((roots is [var only] ? only.Module : machine.Module).ModuleVersionId.ToByteArray());
        }
    }

    // The compiler numbers its lambdas and iterators through the whole class.
    [GeneratedRegex(@"(?<=__(DisplayClass)?|\|)\d+(_\d+)?", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Ordinals();

    private static bool IsHash(Type type) => type == typeof(ulong) || type == typeof(uint);

    private static bool HoldsHash(FieldInfo field) => IsHash(field.FieldType)
        || Array.Exists(["hash", "digest", "checksum", "crc"], word => field.Name.Contains(word, StringComparison.OrdinalIgnoreCase));

    private static bool Uses(MemberInfo? member, FieldInfo field) => member?.HasSameMetadataDefinitionAs(field) == true
        || (member is MethodInfo { Name: ['s', 'e', 't', '_', .. var property] } && field.Name == $"<{property}>k__BackingField");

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

    private string Describe(MethodBase[] roots)
    {
        Add(roots);
        ReadAll();
        if (_isFormatting)
        {
            // A serializer or a record's ToString sees every member and name.
            Add([.. _seen.Select(static member => (member as FieldInfo)?.FieldType ?? (member as MethodInfo)?.ReturnType).OfType<Type>()]);
            ReadAll();
        }

        return Ordinals().Replace(string.Join('\n', _parts), string.Empty);
    }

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
            ReadEnum((member as FieldInfo)?.FieldType ?? (member as MethodInfo)?.ReturnType);
            if (member is Type type)
            {
                ReadShape(type);
            }
            else if (member.DeclaringType is not { IsArray: false } owner || !ReachableCode.IsOfApplication(owner))
            {
                _isFormatting |= member.Name is "ToString" or "AppendFormatted" or "Join" || member.Name.Contains("Serialize");
            }
            else if (member is MethodBase method)
            {
                Read(method, Instruction.AllOf(method));
                Add(OthersBehind(method, owner));
            }
            else if (member is FieldInfo field && (HoldsHash(field) || field is { IsStatic: true, IsInitOnly: true }))
            {
                ReadUpdates(field, owner);
            }
        }
    }

    private IEnumerable<MethodBase> OthersBehind(MethodBase method, Type owner) =>
        method.IsConstructor && owner.Name.StartsWith('<') ? MethodsOf(owner)
        : !method.IsVirtual || method.IsFinal ? []
        : (owner.IsAssignableFrom(_machine) ? ReachableCode.WithBases(_machine) : ApplicationTypes.TypesIn(owner.Assembly))
            .Where(owner.IsAssignableFrom).SelectMany(MethodsOf)
            .Where(other => other.IsVirtual && other.Name.Split('.')[^1] == method.Name);

    // Its values are stored by name, so a deployment may renumber them. The IL that casts one stays the same.
    private void ReadEnum(Type? type)
    {
        if (type is { IsEnum: true } && ReachableCode.IsOfApplication(type))
        {
            _parts.Add(string.Join(' ', type.GetFields(BindingFlags.Public | BindingFlags.Static)
                .Select(static value => FormattableString.Invariant($"{value.Name}={value.GetRawConstantValue()}"))
                .Order(StringComparer.Ordinal)));
        }
    }

    private void ReadShape(Type type)
    {
        Add(type.HasElementType ? [type.GetElementType()!] : type.GenericTypeArguments);
        if (!type.HasElementType && ReachableCode.IsOfApplication(type))
        {
            FieldInfo[] fields = type.GetFields(ReachableCode.Declared);
            _parts.Add($"{type.Name}: {string.Join(' ', fields.Select(static field => $"{field.Name} {NameOf(field.FieldType)}"))}");
            Add(fields.Select(static field => field.FieldType).Append(type.BaseType ?? type));
        }
    }

    private void ReadUpdates(FieldInfo field, Type owner)
    {
        IEnumerable<Type> types = owner.IsAssignableFrom(_machine) ? ReachableCode.WithBases(_machine) : [owner];
        foreach (MethodBase method in types.SelectMany(MethodsOf).Where(method => HoldsHash(field) || method is ConstructorInfo))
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
                        Add(code.Select(static instruction => instruction.Member).OfType<MethodInfo>().Where(m => IsHash(m.ReturnType)));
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
