using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Text.RegularExpressions;
using RaftActors.Hashing;
using RaftActors.Internal.Values;
using static RaftActors.Internal.Members.FsmCaller.Inspection.ReachableCode;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Identifies an application's hash function by its IL, with names in place of tokens, so the same source gives the same number on every
/// platform. The function is <c>StateHash</c>, the methods that change a field from which it is computed, and all that those call.
/// </summary>
/// <remarks>
/// A field on which a command's result depends, or a collection on which a query's answer does, is state instead: a change to the code
/// that updates it has to show as a mismatch.
/// </remarks>
internal static partial class HashFunction
{
    private static readonly ConcurrentDictionary<(Type, MethodInfo), ulong?> Known = new();

    /// <summary>Null if the code cannot be read, as when it refers to an assembly that was not deployed.</summary>
    public static ulong? Of(Type machine, MethodInfo hash) =>
        Known.GetOrAdd((machine, hash), _ => Inspection.Attempt<ulong?>(() => Identify(WithUpdates(machine, hash))));

    /// <summary>Identifies the code that applies commands in the same way. It misses injected delegates, and is not cached.</summary>
    public static ulong? OfHandlers(Type machine) => Inspection.Attempt<ulong?>(() => Identify(CodeOf(machine, "Apply")));

    // The compiler numbers its lambdas and iterators through the whole class.
    [GeneratedRegex(@"(?<=__(DisplayClass)?|\|)\d+(_\d+)?", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Ordinals();

    private static ReachableCode CodeOf(Type machine, params string[] handlers) =>
        new(machine, MachineFields.HandlersOf(machine).Where(h => handlers.Contains(h.Contract.Name)).Select(static h => h.Method));

    /// <summary>Adds the methods that change a hash field. They may read further ones, so this repeats until none is added.</summary>
    private static ReachableCode WithUpdates(Type machine, MethodInfo hash)
    {
        DataFlow results = CodeOf(machine, "Apply").Flow, answers = CodeOf(machine, "Answer", "Query").Flow;
        ReachableCode all = new(machine, MethodsOf(machine)), code = new(machine, [hash]);
        while (true)
        {
            FieldInfo[] fields = [.. FieldsReadBy(code).Where(IsHashField)];
            MethodBase[] updates =
            [
                .. all.Methods.Concat(fields.Select(static field => field.DeclaringType!).Distinct().SelectMany(MethodsOf))
                    .Select(DefinitionOf).Except(code.Methods).Where(m => Instruction.AllOf(m).Exists(one => MayChange(one, fields))),
            ];
            if (updates.Length == 0)
            {
                return code;
            }

            code = new(machine, [.. code.Roots, .. updates]);
        }

        // An unsigned number may be a running hash that commands also return, and a static field a constant that both use.
        bool IsHashField(FieldInfo field) =>
            !IsState(field) || field.IsStatic || field.FieldType == typeof(ulong) || field.FieldType == typeof(uint);

        // A query may return the hash itself, so for a single value that is no evidence.
        bool IsState(FieldInfo field) => results.DependsOn(field)
            || (field.FieldType.IsGenericType && field.FieldType.IsAssignableTo(typeof(IEnumerable)) && answers.DependsOn(field));
    }

    // The compiler's own fields hold local variables and cached lambdas, which belong to the method that uses them.
    private static IEnumerable<FieldInfo> FieldsReadBy(ReachableCode code) => code.Methods.SelectMany(Instruction.AllOf)
        .Where(static one => one.Verb is not ("stfld" or "stsfld")).Select(static one => one.Member).OfType<FieldInfo>()
        .Where(static field => IsOfApplication(field.DeclaringType!) && !field.DeclaringType!.Name.StartsWith('<')).Distinct();

    /// <summary>Whether it assigns one of the fields or gets a mutable object from it, directly or through an automatic property.</summary>
    private static bool MayChange(Instruction use, FieldInfo[] fields)
    {
        FieldInfo? field = use.Member is MethodInfo { Name: ['g' or 's', 'e', 't', '_', .. var property], DeclaringType: { } owner }
            ? owner.GetField($"<{property}>k__BackingField", Declared)
            : use.Member as FieldInfo;
        return field is not null && fields.Any(field.HasSameMetadataDefinitionAs)
            && (use.Pushes == 0 || use.Verb is "ldflda" or "ldsflda" || !MachineFields.IsShareable(field.FieldType));
    }

    // The roots are listed again, because subclasses of one base class reach each other's overrides.
    private static ulong Identify(ReachableCode code)
    {
        IEnumerable<string> parts = code.Methods.Select(TextOf)
            .Concat(code.Roots.Select(static root => $"root {TextOf(DefinitionOf(root))}"))
            .Concat(ShapesOf(FieldsReadBy(code).Select(static field => field.FieldType), []));
        return Fnv.Hash(string.Join('\n', parts.Distinct().Order(StringComparer.Ordinal)));
    }

    /// <summary>The declarations of these types and their parts, on which a serializer or the cast of an enum depends.</summary>
    private static IEnumerable<string> ShapesOf(IEnumerable<Type> types, HashSet<Type> seen) =>
        from type in types.SelectMany(ApplicationTypes.Flatten)
        where IsOfApplication(type) && !type.IsGenericParameter && seen.Add(type)
        let fields = type.GetFields(Declared).OrderBy(static field => field.MetadataToken)
        from shape in ShapesOf(fields.Select(static field => field.FieldType).Append(type.BaseType ?? type), seen)
            .Append($"{type.Name}: {string.Join(' ', fields.Select(DeclarationOf))}")
        select shape;

    private static string DeclarationOf(FieldInfo field) =>
        FormattableString.Invariant($"{field.Name} {(field.IsLiteral ? field.GetRawConstantValue() : NameOf(field.FieldType))}");

    private static string NameOf(Type type) => type.HasElementType
        ? $"{NameOf(type.GetElementType()!)}[]"
        : $"{type.Name}{string.Concat(type.GenericTypeArguments.Select(argument => $"<{NameOf(argument)}>"))}";

    private static string TextOf(MethodBase method)
    {
        List<Instruction> code = Instruction.AllOf(method);
        byte[] il = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] ofType = method.DeclaringType!.GetGenericArguments(), ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
        IEnumerable<string> text = code.Where(static one => one.Code != OpCodes.Nop).Select(one => $"{one.Code.Name} {OperandOf(one)}");
        return Ordinals().Replace(string.Join(' ', text), string.Empty);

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
                IsOfApplication(owner) ? member.Name : $"{NameOf(owner)}.{member.Name}",
            _ => instruction.Number.ToString(CultureInfo.InvariantCulture),
        };
    }
}
