using System.Collections;
using System.Data;
using System.Reflection;
using static RaftActors.Internal.Members.FsmCaller.Inspection.ReachableCode;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Finds the mutable fields that a query shares with other handlers, which are written for calls that never overlap. A field is constant if
/// no method assigns it, and it holds a shareable type, an object of constant fields, or a collection that is only read. Thread-safe.
/// </summary>
internal sealed class MachineFields
{
    // The types and namespaces that their libraries make safe to share. By name, so that no assembly is referenced or loaded for this.
    private static readonly HashSet<string?> Shareable =
    [
        "System.String", "System.Uri", "System.TimeProvider", "System.TimeZoneInfo", "System.StringComparer", "System.Text.Encoding",
        "System.Globalization.CultureInfo", "System.Text.RegularExpressions.Regex", "System.Text.Json.JsonSerializerOptions",
        "Microsoft.Extensions.Logging", "Akka.Event.ILoggingAdapter", "Serilog.ILogger", "NLog.ILogger", "System.Diagnostics.Metrics",
        "System.Diagnostics.ActivitySource", "Microsoft.Extensions.Options", "Microsoft.Extensions.Configuration",
    ];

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
        _all = new(machine, MethodsOf(machine));

        // A collection that handlers only read could still be changed through another object, so tables count only if there is none.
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

    /// <summary>Immutable values, the connection, and libraries' services through which handlers learn nothing of each other.</summary>
    public static bool IsShareable(Type type) => type.IsEnum || type.IsAssignableTo(typeof(IDbConnection)) || IsOfEfModel(type)
        || (!IsOfApplication(type) && (type is { IsValueType: true, IsGenericType: false } || Shareable.Contains(type.FullName)
            || Shareable.Contains(type.Namespace)));

    private static bool MayLeadAnywhere(FieldInfo field) => !IsShareable(field.FieldType)
        && !field.FieldType.IsAssignableTo(typeof(IDbCommand)) && !field.FieldType.IsAssignableTo(typeof(IDataParameter));

    /// <summary>What EF Core shares between contexts itself: options, converters, comparers and compiled queries.</summary>
    private static bool IsOfEfModel(Type type) => type.IsAssignableTo(typeof(Delegate))
        ? WithBases(type.GenericTypeArguments.FirstOrDefault()).Any(static t => t.FullName == "Microsoft.EntityFrameworkCore.DbContext")
        : WithBases(type).Any(static t => t.FullName is "Microsoft.EntityFrameworkCore.DbContextOptions"
            or "Microsoft.EntityFrameworkCore.Storage.ValueConversion.ValueConverter"
            or "Microsoft.EntityFrameworkCore.ChangeTracking.ValueComparer");

    private bool IsTable(Type type) => type.IsArray
        ? IsConstant(type.GetElementType()!, [])
        : type.Namespace is "System.Collections.Generic" or "System.Collections.ObjectModel" && !IsOfApplication(type)
            && type.IsAssignableTo(typeof(IEnumerable)) && type.GenericTypeArguments.All(argument => IsConstant(argument, []));

    private bool IsConstant(FieldInfo field, HashSet<Type> seen) => !_all.Writes(field) && IsConstant(field.FieldType, seen);

    private bool IsConstant(Type type, HashSet<Type> seen)
    {
        if (IsShareable(type) || !seen.Add(type))
        {
            return true;
        }

        if (Nullable.GetUnderlyingType(type) is not null
            || type is { IsNested: false, IsArray: false, Namespace: "System.Collections.Immutable" or "System.Collections.Frozen" })
        {
            return type.GenericTypeArguments.All(argument => IsConstant(argument, seen));
        }

        // Such as options, or a repository that holds only the connection.
        Type[] parts = [.. WithBases(type).Where(static t => t != typeof(ValueType))];
        return parts.Length > 0 && !type.IsGenericParameter && parts.All(IsOfApplication)
            && parts.SelectMany(static t => t.GetFields(Declared)).All(field => field.IsStatic || IsConstant(field, seen))
            && _all.SubtypesOf(type).ToArray() is var subtypes && (subtypes.Length > 0 || !type.IsAbstract)
            && subtypes.All(subtype => IsConstant(subtype, seen));
    }
}
