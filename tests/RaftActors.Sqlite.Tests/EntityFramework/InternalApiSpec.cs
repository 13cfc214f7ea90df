using System.Reflection;
using System.Reflection.Emit;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using RaftActors.EntityFrameworkCore;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>The package must run on later versions of EF Core, so its compiled code may use none of the internal APIs.</summary>
public sealed class InternalApiSpec
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void Package_must_use_no_internal_API_of_EF_Core()
    {
        IEnumerable<string> uses =
            from type in typeof(RaftDatabase).Assembly.GetTypes()
            from used in UsesOf(type)
            where IsInternalApi(used)
            select $"{type} uses {used}";

        Assert.Empty(uses.Distinct());
    }

    [Fact]
    public void Package_for_plain_SQL_must_not_depend_on_EF_Core()
    {
        string assets = File.ReadAllText(Path.Combine(Repository.Root, "src/RaftActors.Sqlite/obj/project.assets.json"));
        Assert.Contains("\"Microsoft.Data.Sqlite.Core/10.0.0\"", assets, StringComparison.Ordinal);
        Assert.DoesNotMatch("EntityFrameworkCore[.\\w]*/", assets);
    }

    private static bool IsInternalApi(MemberInfo member) => member.IsDefined(typeof(EntityFrameworkInternalAttribute), inherit: false)
        || (member is Type type && IsWithin(type, typeof(DbContext).Namespace!) && type.Namespace!.Split('.').Contains("Internal"));

    private static bool IsWithin(Type type, string space) => $"{type.Namespace}.".StartsWith($"{space}.", StringComparison.Ordinal);

    private static IEnumerable<MemberInfo> UsesOf(Type type)
    {
        MemberInfo[] own = type.GetMembers(Declared);
        MemberInfo?[] named = [type.BaseType, .. type.GetInterfaces(), .. own, .. own.OfType<MethodBase>().SelectMany(NamedInBody)];
        return named.SelectMany(WithItsTypes);
    }

    private static IEnumerable<MemberInfo?> NamedInBody(MethodBase method) =>
        from instruction in Instruction.AllOf(method)
        select instruction.Code.OperandType is OperandType.InlineType or OperandType.InlineTok
            ? method.Module.ResolveMember(instruction.Number, method.DeclaringType!.GetGenericArguments(), TypeArgumentsOf(method))
            : instruction.Member;

    private static IEnumerable<MemberInfo> WithItsTypes(MemberInfo? member) => member switch
    {
        Type { HasElementType: true } type => WithItsTypes(type.GetElementType()),
        Type { IsConstructedGenericType: true } type =>
            [type.GetGenericTypeDefinition(), .. type.GenericTypeArguments.SelectMany(WithItsTypes)],
        Type type => [type],
        FieldInfo field => [field, .. WithItsTypes(field.DeclaringType), .. WithItsTypes(field.FieldType)],
        MethodBase method => [method, .. SignatureOf(method).SelectMany(WithItsTypes)],
        _ => [],
    };

    private static Type?[] SignatureOf(MethodBase method) =>
    [
        method.DeclaringType, (method as MethodInfo)?.ReturnType, .. TypeArgumentsOf(method),
        .. method.GetParameters().Select(parameter => parameter.ParameterType),
    ];

    private static Type[] TypeArgumentsOf(MethodBase method) => method.IsGenericMethod ? method.GetGenericArguments() : [];
}
