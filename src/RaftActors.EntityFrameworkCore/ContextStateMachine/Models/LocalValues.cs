using System.Data;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// Finds entities, value generators, interceptors and contexts that put a new GUID, the clock or a random number into a mapped property.
/// It reads their compiled code, because they are often in another project than the state machine, where the analyzer does not look.
/// </summary>
internal sealed class LocalValues(ContextParts parts)
{
    /// <summary>The annotation of a property that commands always overwrite. On the model, it covers all other targets.</summary>
    private const string Exemption = "RaftActors:SetByCommands";

    private const string UnknownClock = "a TimeProvider that is not known to be ReplicatedTime";

    private readonly Dictionary<MethodBase, (string Source, Instruction End)[]> _results = [];
    private readonly ValueTrace.Cache _traces = [];
    private readonly HashSet<(Module, int)> _assigned = [];

    // The fields that are known to get such a value, with its source.
    private readonly Dictionary<(Module, int), string> _fields = [];

    /// <param name="context">A context as handlers get it.</param>
    /// <param name="machine">The state machine that has created it.</param>
    /// <param name="time">Its replicated clock, if it has asked for that.</param>
    /// <exception cref="InvalidOperationException">There is such a property.</exception>
    public static void Refuse(DbContext context, object machine, TimeProvider? time)
    {
        IProperty[] mapped = [.. context.Model.GetEntityTypes().SelectMany(static t => t.GetFlattenedProperties())];
        IProperty[] properties = [.. mapped.Where(static p => p[Exemption] is null)];
        (IProperty Property, object Generator)[] generators =
        [
            .. from property in properties
               let generator = property.GetValueGeneratorFactory()?.Invoke(property, property.DeclaringType)
               where generator is not null
               select (property, generator),
        ];
        CoreOptionsExtension? options = context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>();
        object[] roots = [context, .. options?.Interceptors ?? [], .. generators.Select(static g => g.Generator)];
        Type[] entities = [.. properties.Select(static p => p.DeclaringType.ClrType).Distinct()];
        LocalValues values = new(new ContextParts(time is null ? roots : [.. roots, time], machine, entities));
        IEnumerable<MethodBase> ofContext = roots.SelectMany(static root => MethodsOf(root.GetType()))
            .Concat(MethodsOf(machine.GetType()).Where(static method => method.Name == "CreateContext"));
        MethodBase[] methods = [.. entities.SelectMany(MethodsOf).Union(values.WithCallees(ofContext))];
        values.FollowFields(methods, [.. mapped.Select(static p => p.FieldInfo).OfType<FieldInfo>().Select(KeyOf)]);
        IEnumerable<(MethodBase Method, string Source, string Target)> stored =
            from method in methods
            from use in values.UsesIn(method, 0)
            from target in context.Model[Exemption] is null && values.IndirectTargetOf(use.End) is { } indirect
                ? [indirect]
                : properties.Where(property => IsStoreTo(property, use.End)).Select(NameOf)
            select (method, use.Source, target);
        IEnumerable<(MethodBase Method, string Source, string Target)> generated =
            from used in generators
            from method in MethodsOf(used.Generator.GetType())
            let source = values.OutputsOf(method, 0).FirstOrDefault(static use => use.End.Verb == "ret").Source
            where source is not null
            select (method, source, NameOf(used.Property));
        if (stored.Concat(generated).FirstOrDefault() is ({ } culprit, var what, var place))
        {
            throw new InvalidOperationException(
                $"{culprit.DeclaringType!.Name}{(culprit is ConstructorInfo ? "" : $".{culprit.Name}")} sets {place} from {what}, so each "
                + "member would store another value. Remove that. "
                + "Let EF Core generate a GUID (a key, or ValueGeneratedOnAdd). Take a time from IApplyContext.Now, or from the state "
                + "machine's ReplicatedTime, a TimeProvider that CreateContext can pass to the context and its interceptors. "
                + $"If no command keeps that value, give the {(properties.Any(p => NameOf(p) == place) ? "property" : "model")} "
                + $"HasAnnotation(\"{Exemption}\", true).");
        }
    }

    private static string NameOf(IProperty property) => $"{property.DeclaringType.ShortName()}.{property.Name}";

    // The bodies of lambdas and asynchronous methods are in nested types.
    private static IEnumerable<MethodBase> MethodsOf(Type? type) => ReachableCode.WithBases(type)
        .Where(static t => t.Assembly != typeof(object).Assembly && t.Assembly != typeof(DbContext).Assembly)
        .SelectMany(static t => t.GetNestedTypes(BindingFlags.NonPublic).Where(static nested => nested.Name.StartsWith('<')).Prepend(t))
        .SelectMany(static t => t.GetMembers(ReachableCode.Declared).OfType<MethodBase>());

    private static bool IsStoreTo(IProperty property, Instruction end) =>
        end.Member?.DeclaringType?.IsAssignableFrom(property.DeclaringType.ClrType) == true
        && end.Member.Name == (end.Member is FieldInfo ? property.FieldInfo?.Name : $"set_{property.Name}");

    private static (Module, int) KeyOf(FieldInfo field) => (field.Module, field.MetadataToken);

    /// <summary>What makes the result of a library's method differ between members; null if nothing is known to.</summary>
    private static string? SourceOf(MethodBase method)
    {
        if ((method.DeclaringType?.FullName, method.Name)
            is ("System.Guid", "NewGuid" or "CreateVersion7") or ("System.Ulid", "NewUlid") or ("System.Random", "get_Shared")
            or ("System.DateTime" or "System.DateTimeOffset", "get_Now" or "get_UtcNow" or "get_Today")
            or ("System.TimeProvider", "get_System" or "GetUtcNow" or "GetTimestamp")
            or ("System.Security.Cryptography.RandomNumberGenerator", "GetInt32" or "GetBytes" or "GetHexString" or "GetString")
            || (method is ConstructorInfo && method.DeclaringType == typeof(Random) && method.GetParameters() is []))
        {
            return $"{method.DeclaringType!.Name}.{method.Name.Replace("get_", "", StringComparison.Ordinal)}";
        }

        return method is MethodInfo function && function.ReturnType == typeof(TimeProvider)
            && (method.IsAbstract || !ValueTrace.IsReadable(method)) && method.Module != typeof(LocalValues).Module
            ? UnknownClock
            : null;
    }

    /// <summary>Describes a call that may store its argument, although the code does not show in which property.</summary>
    private string? IndirectTargetOf(Instruction end) =>
        end.Member is not MethodBase { DeclaringType: { } owner } call ? null : call.Name switch
        {
            "set_CurrentValue" when owner.IsAssignableTo(typeof(MemberEntry)) => "an entry's CurrentValue",
            "set_Item" or "SetValues" when owner == typeof(PropertyValues) => "an entry's CurrentValue",
            "SetValue" or "Invoke" when owner.IsAssignableTo(typeof(MemberInfo)) => "a member by reflection",
            "set_Value" when owner.IsAssignableTo(typeof(IDataParameter)) => "a value in SQL",
            "AddWithValue" when owner.IsAssignableTo(typeof(IDataParameterCollection)) => "a value in SQL",
            "SetProperty" when owner.Assembly == typeof(DbContext).Assembly => "a value in SQL",
            _ when owner == typeof(RelationalDatabaseFacadeExtensions) && call.Name.StartsWith("ExecuteSql", StringComparison.Ordinal) =>
                "a value in SQL",
            _ when (owner.IsSubclassOf(typeof(Delegate)) || (call.IsAbstract && ValueTrace.IsReadable(call)))
                && call.GetParameters() is [_, _, ..] all && all[0].ParameterType.Name != "ILogger"
                && all.Any(p => p.ParameterType != typeof(object) && parts.IsEntity(p.ParameterType)) =>
                $"an argument of {owner.Name}.{call.Name}, which also gets an entity,",
            _ => null,
        };

    /// <summary>Adds the application's methods that these call, such as a helper that stamps all entries.</summary>
    private HashSet<MethodBase> WithCallees(IEnumerable<MethodBase> methods)
    {
        HashSet<MethodBase> all = [];
        for (int depth = 0; depth < ValueTrace.MaxDepth; depth++)
        {
            methods = [.. methods.Where(all.Add).SelectMany(CalleesOf).Where(ValueTrace.IsReadable)];
        }

        return all;

        IEnumerable<MethodBase> CalleesOf(MethodBase method) => parts.FlowOf(method).Code
            .SelectMany((_, at) => parts.TargetsOf(parts.FlowOf(method), at))
            .Concat(MethodsOf(method.GetCustomAttribute<StateMachineAttribute>()?.StateMachineType));
    }

    /// <summary>Notes the fields and the captured variables through which such values pass.</summary>
    private void FollowFields(MethodBase[] methods, HashSet<(Module, int)> mapped)
    {
        _assigned.UnionWith(methods.SelectMany(method => parts.FlowOf(method).Code).Where(static store => store.Verb == "stfld")
            .Select(static store => KeyOf((FieldInfo)store.Member!)));
        for (int known = -1; known < _fields.Count; _results.Clear())
        {
            known = _fields.Count;
            foreach ((string source, Instruction end) in methods.SelectMany(method => UsesIn(method, 0)))
            {
                if (end.Member is FieldInfo { DeclaringType: { } owner } field && !HasKnownClock(field) && !mapped.Contains(KeyOf(field))
                    && (field.IsStatic || parts.HasSeparateFields(owner) || parts.IsEntity(owner)))
                {
                    _fields.TryAdd(KeyOf(field), source);
                }
            }
        }
    }

    // A field that holds a clock is judged by the clock that it has, whatever its default is.
    private bool HasKnownClock(FieldInfo field) =>
        (field.FieldType == typeof(TimeProvider) || field.FieldType.IsSubclassOf(typeof(Delegate)))
        && (field.IsStatic || parts.IsSet(field));

    private IEnumerable<(string Source, Instruction End)> UsesIn(MethodBase method, int depth)
    {
        MethodFlow flow = parts.FlowOf(method);
        int[] used = [.. flow.IndexesOf(static next => next.Member is not null).Where(at => !IsDefault(at))];
        return (from at in used
                from called in parts.TargetsOf(flow, at)
                from output in OutputsOf(called, depth + 1)
                from end in Trace().Resume(at, called, output.End).Ends
                select (output.Source, end))
            .Concat(
                from at in used
                let source = SourceOfLoad(flow.Code[at]) ?? parts.TargetsOf(flow, at).Select(SourceOf).FirstOrDefault(s => s is not null)
                where source is not null
                from end in Trace().Follow(at).Ends
                select (source, end));

        ValueTrace Trace() => new(parts, flow, 0, _traces);

        bool IsDefault(int at) => parts.IsUnusedFallback(flow, at)
            || (flow.IsFallback(at) && flow.Code[at + 1].Member is FieldInfo { DeclaringType.Name: not ['<', ..] } field
                && field.FieldType == typeof(TimeProvider));
    }

    /// <summary>The values that differ between members, and that the method returns or writes into its arguments.</summary>
    private (string Source, Instruction End)[] OutputsOf(MethodBase method, int depth)
    {
        if (depth > ValueTrace.MaxDepth || !ValueTrace.IsReadable(method) || SourceOf(method) is not null)
        {
            return [];
        }

        if (_results.TryAdd(method, []))
        {
            _results[method] = [.. UsesIn(method, depth).Where(static use => use.End.Member is null).DistinctBy(static use => use.End)];
        }

        return _results[method];
    }

    // A clock counts as local if its origin is out of sight, as in a service that a container has created.
    private string? SourceOfLoad(Instruction load) => load.Member switch
    {
        Type cast when cast == typeof(TimeProvider) => UnknownClock,
        FieldInfo field when load.Pushes == 1 => _fields.GetValueOrDefault(KeyOf(field)) ?? field switch
        {
            _ when field.FieldType != typeof(TimeProvider) || field.DeclaringType!.ContainsGenericParameters => null,
            { IsStatic: true } => field.GetValue(null) == TimeProvider.System ? "TimeProvider.System" : null,
            _ => parts.IsSet(field) || _assigned.Contains(KeyOf(field)) ? null : UnknownClock,
        },
        _ => null,
    };
}
