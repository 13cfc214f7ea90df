using System.Data;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Finds out what a query handler shares with the other handlers of its class. They are written for calls that never overlap, so two may
/// overlap only if neither could notice. Thread-safe.
/// </summary>
internal sealed class MachineFields
{
    private readonly Type _machine;
    private readonly (Type? Query, MethodInfo Method)[] _handlers;
    private readonly ReachableCode _all;
    private readonly FieldInfo[] _tables = [];

    public MachineFields(Type machine)
    {
        _machine = machine;
        _handlers =
        [
            .. from pair in HandlersOf(machine)
               select (pair.Contract.Name is "Answer" or "Query" ? pair.Contract.GetParameters()[0].ParameterType : null, pair.Method),
        ];
        IEnumerable<MemberInfo> members = ReachableCode.WithBases(machine).SelectMany(static t => t.GetMembers(ReachableCode.Declared));
        _all = new(machine, members.OfType<MethodBase>());

        // Lookup tables are constant, unless a handler has some other object through which it might change one.
        ReachableCode handlers = new(machine, _handlers.Select(static h => h.Method));
        FieldInfo[] objects = Array.FindAll(MutableIn(handlers), MayLeadAnywhere);
        _tables = objects.All(field => IsTable(field.FieldType) && !_all.Writes(field) && handlers.OnlyLooksInto(field)) ? objects : [];
        OfCommands = MutableIn(new(machine, _handlers.Where(static h => h.Query is null).Select(static h => h.Method)));
    }

    /// <summary>The mutable fields of commands, migrations and callbacks.</summary>
    public FieldInfo[] OfCommands { get; }

    /// <summary>The methods of this library's interfaces, each with the one that implements it for the class.</summary>
    public static IEnumerable<(MethodInfo Contract, MethodInfo Method)> HandlersOf(Type machine) =>
        from contract in machine.GetInterfaces()
        let map = machine.GetInterfaceMap(contract)
        from pair in map.InterfaceMethods.Zip(map.TargetMethods)
        where pair.Second is not null && contract.Assembly == typeof(IStateMachine).Assembly
        select pair;

    /// <summary>One of the first fields that may lead to the same data as one of the others.</summary>
    public static FieldInfo? Shared(FieldInfo[] first, FieldInfo[] others) => Array.Find(first, a => Array.Exists(
        others, b => a.HasSameMetadataDefinitionAs(b) || (!a.IsStatic && !b.IsStatic && (MayLeadAnywhere(a) || MayLeadAnywhere(b)))));

    public ReachableCode CodeOf(Type query) => new(_machine, _handlers.Where(h => query.IsAssignableTo(h.Query)).Select(h => h.Method));

    public FieldInfo[] MutableIn(ReachableCode code) =>
        [.. code.Fields.Where(field => !IsConstant(field, []) && !_tables.Any(field.HasSameMetadataDefinitionAs))];

    /// <summary>Values, and thread-safe services through which handlers learn nothing of each other.</summary>
    public static bool IsHarmless(Type type) => type.IsEnum || type == typeof(string) || type == typeof(Regex) || type == typeof(Uri)
        || type == typeof(TimeProvider) || type == typeof(JsonSerializerOptions) || type.IsAssignableTo(typeof(IDbConnection))
        || type == typeof(CultureInfo) || type == typeof(TimeZoneInfo) || type == typeof(Encoding) || type == typeof(StringComparer)
        || (type.IsValueType && !type.IsGenericType && !ReachableCode.IsOfApplication(type))
        || type.Name is "ILogger" or "ILoggingAdapter" or "ActivitySource" || IsOfEfModel(type)
        || type.Namespace is "Microsoft.Extensions.Logging" or "Microsoft.Extensions.Options" or "Microsoft.Extensions.Configuration"
            or "System.Diagnostics.Metrics";

    private static bool MayLeadAnywhere(FieldInfo field) => !IsHarmless(field.FieldType)
        && !field.FieldType.IsAssignableTo(typeof(IDbCommand)) && !field.FieldType.IsAssignableTo(typeof(IDataParameter));

    /// <summary>What EF Core shares between contexts itself: options, converters, comparers and compiled queries.</summary>
    private static bool IsOfEfModel(Type type) => type.IsAssignableTo(typeof(Delegate))
        ? ReachableCode.WithBases(type.GenericTypeArguments.FirstOrDefault()).Any(static t => IsOfEf(t, "DbContext"))
        : ReachableCode.WithBases(type).Any(static t => IsOfEf(t, "DbContextOptions", "ValueConverter", "ValueComparer"));

    private static bool IsOfEf(Type type, params string[] names) =>
        names.Contains(type.Name) && type.Namespace?.StartsWith("Microsoft.EntityFrameworkCore", StringComparison.Ordinal) == true;

    private bool IsTable(Type type) => type.IsArray
        ? IsConstant(type.GetElementType()!, [])
        : type.Namespace is "System.Collections.Generic" or "System.Collections.ObjectModel"
            && type.GetInterfaces().Any(static contract => contract.Name == typeof(IEnumerable<>).Name)
            && type.GenericTypeArguments.All(argument => IsConstant(argument, []));

    private bool IsConstant(FieldInfo field, HashSet<Type> seen) => !_all.Writes(field) && IsConstant(field.FieldType, seen);

    private bool IsConstant(Type type, HashSet<Type> seen)
    {
        if (IsHarmless(type) || !seen.Add(type))
        {
            return true;
        }

        if (Nullable.GetUnderlyingType(type) is not null
            || type is { IsNested: false, IsArray: false, Namespace: "System.Collections.Immutable" or "System.Collections.Frozen" })
        {
            return type.GenericTypeArguments.All(argument => IsConstant(argument, seen));
        }

        // Such as options, or a repository that holds only the connection.
        Type[] parts = [.. ReachableCode.WithBases(type).Where(static t => t != typeof(ValueType))];
        return parts.Length > 0 && !type.IsGenericParameter && parts.All(ReachableCode.IsOfApplication)
            && parts.SelectMany(static t => t.GetFields(ReachableCode.Declared)).All(field => field.IsStatic || IsConstant(field, seen))
            && _all.SubtypesOf(type).ToArray() is var subtypes && (subtypes.Length > 0 || !type.IsAbstract)
            && subtypes.All(subtype => IsConstant(subtype, seen));
    }
}
