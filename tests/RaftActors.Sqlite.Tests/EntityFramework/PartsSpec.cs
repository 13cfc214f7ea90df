using System.Reflection;
using System.Reflection.Emit;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using RaftActors.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore.ContextStateMachine;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>
/// The package has two parts. That of <c>DbContextStateMachine</c> uses EF Core's internal APIs. That of <c>UseRaft</c> must run on later
/// versions of EF Core, so it uses neither those nor the other part. This reads the compiled code.
/// </summary>
public sealed class PartsSpec
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void UseRaft_must_use_neither_internal_APIs_nor_the_state_machine_s_types()
    {
        IEnumerable<string> uses =
            from type in LoadableTypes()
            where !IsOfStateMachine(type)
            from used in UsesOf(type)
            where IsInternalApi(used) || (used is Type other && IsOfStateMachine(other))
            select $"{type} uses {used}";

        Assert.Empty(uses.Distinct());
    }

    [Fact]
    public void State_machine_must_use_only_the_known_internal_types()
    {
        IEnumerable<MemberInfo> used = LoadableTypes().Where(IsOfStateMachine).SelectMany(UsesOf).Where(IsInternalApi);

        Assert.Equal(
            ["DbContextServices", "IDbContextServices", "IRuntimeModel", "SqliteModelValidator"],
            used.Select(member => (member as Type ?? member.DeclaringType!).Name).Distinct().Order());
    }

    [Theory]
    [InlineData(9)]
    [InlineData(11)]
    public void State_machine_must_refuse_another_major_version(int major)
    {
        NotSupportedException refusal = Assert.Throws<NotSupportedException>(() => EfVersion.Check(new(major, 0), typeof(PartsSpec)));

        Assert.Contains($"only with EF Core 10, but the application has EF Core {major}.", refusal.Message, StringComparison.Ordinal);
    }

    // On a later EF Core, the state machine's types need not load.
    private static IEnumerable<Type> LoadableTypes()
    {
        try
        {
            return typeof(RaftDatabase).Assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException e)
        {
            Assert.All(e.LoaderExceptions, failure => Assert.Contains(typeof(EfVersion).Namespace!, failure!.Message));
            return e.Types.OfType<Type>();
        }
    }

    private static bool IsOfStateMachine(Type type) => type.DeclaringType is { } outer
        ? IsOfStateMachine(outer)
        : type == typeof(DbContextStateMachine<>) || IsWithin(type, typeof(EfVersion).Namespace!);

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
