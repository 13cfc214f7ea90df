using System.Reflection;
using System.Reflection.Emit;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>
/// Catalogs stand on the runtime's public API, except for their own state and a few adapters and members. The compiler cannot hold that,
/// because the rest of RaftActors.Hosting needs the runtime's internals, so this reads the compiled code.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class CatalogBoundarySpec
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly Type[] Adapters = [typeof(CatalogLink), typeof(StreamRouter)];

    // None of these knows about catalogs. Shorten the list; do not extend it.
    private static readonly string[] Tolerated = ["LogEvents.Event", "RaftStream.get_LeadingTerm", "RaftStream.ProbeAsync"];

    private static readonly Dictionary<short, OpCode> Instructions =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    [Fact]
    public void Only_the_adapters_must_use_the_runtime_s_internals()
    {
        IEnumerable<string> used =
            from type in typeof(CatalogLink).Assembly.GetTypes()
            let outer = Outermost(type)
            where (outer.Namespace == typeof(CatalogLink).Namespace || outer == typeof(RaftCatalog<>) || outer == typeof(CatalogStream<>))
                && !Adapters.Contains(outer)
            from method in type.GetMethods(Declared).Concat<MethodBase>(type.GetConstructors(Declared))
            from member in MembersUsedBy(method)
            where member.Module != type.Module && !IsPublic(member)
                && member.Module.Assembly.GetName().Name!.StartsWith("RaftActors", StringComparison.Ordinal)
            where (member as Type ?? member.DeclaringType)?.Namespace != typeof(CatalogState).Namespace
            select $"{member.DeclaringType?.Name}.{member.Name}";

        string[] unlisted = [.. used.Except(Tolerated)];
        Assert.True(unlisted.Length == 0, $"Use the public API or one of the adapters in place of {string.Join(", ", unlisted)}.");
        Assert.Empty(Tolerated.Except(used));
    }

    private static Type Outermost(Type type) => type.DeclaringType is { } outer ? Outermost(outer) : type;

    private static bool IsPublic(MemberInfo member) => member switch
    {
        Type type => (type.IsGenericType ? type.GetGenericTypeDefinition() : type).IsVisible,
        _ => member is MethodBase { IsPublic: true } or FieldInfo { IsPublic: true } && IsPublic(member.DeclaringType!),
    };

    private static IEnumerable<MemberInfo> MembersUsedBy(MethodBase method)
    {
        byte[] code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] arguments = method.IsGenericMethod ? method.GetGenericArguments() : [];
        for (int at = 0; at < code.Length;)
        {
            OpCode instruction = Instructions[code[at] == 0xFE ? unchecked((short)(0xFE00 | code[at + 1])) : code[at]];
            at += instruction.Size;
            if (instruction.OperandType
                is OperandType.InlineMethod or OperandType.InlineField or OperandType.InlineType or OperandType.InlineTok)
            {
                int token = BitConverter.ToInt32(code, at);
                yield return method.Module.ResolveMember(token, method.DeclaringType!.GetGenericArguments(), arguments)!;
            }

            at += instruction.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(code, at)),
                _ => 4,
            };
        }
    }
}
