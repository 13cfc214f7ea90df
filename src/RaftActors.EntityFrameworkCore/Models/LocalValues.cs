using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using RaftActors.Internal.Queries;

namespace RaftActors.EntityFrameworkCore.Models;

/// <summary>
/// Finds entities, value generators, interceptors and contexts that put a new GUID, the clock or a random number into a mapped property.
/// It reads their compiled code, because they are often in another project than the state machine, where the analyzer does not look.
/// </summary>
internal sealed class LocalValues(ContextParts parts)
{
    /// <summary>The annotation of a property that commands always overwrite. On the model, it covers change tracker entries.</summary>
    private const string Exemption = "RaftActors:SetByCommands";

    private const string EntryValue = "an entry's CurrentValue";
    private const int MaxDepth = 6;

    private readonly Dictionary<MethodBase, string?> _results = [];
    private readonly Dictionary<MethodBase, List<Instruction>> _code = [];

    // The fields that are known to get such a value, with its source.
    private readonly Dictionary<(Module, int), string> _fields = [];

    /// <param name="context">A context as handlers get it.</param>
    /// <param name="machine">The state machine that has created it.</param>
    /// <param name="time">Its replicated clock, if it has asked for that.</param>
    /// <exception cref="InvalidOperationException">There is such a property.</exception>
    public static void Refuse(DbContext context, object machine, TimeProvider? time)
    {
        IProperty[] properties =
            [.. context.Model.GetEntityTypes().SelectMany(static t => t.GetFlattenedProperties()).Where(static p => p[Exemption] is null)];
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
        values.FollowFields(methods);
        IEnumerable<(MethodBase Method, string Source, string Target)> stored =
            from method in methods
            from use in values.UsesIn(method, 0)
            from target in IsStoreToEntry(use.End) && context.Model[Exemption] is null
                ? [EntryValue]
                : properties.Where(property => IsStoreTo(property, use.End)).Select(NameOf)
            select (method, use.Source, target);
        IEnumerable<(MethodBase Method, string Source, string Target)> generated =
            from used in generators
            from method in MethodsOf(used.Generator.GetType())
            let source = values.ResultOf(method, 0)
            where source is not null
            select (method, source, NameOf(used.Property));
        if (stored.Concat(generated).FirstOrDefault() is ({ } culprit, var what, var place))
        {
            throw new InvalidOperationException(
                $"{culprit.DeclaringType!.Name}{(culprit is ConstructorInfo ? "" : $".{culprit.Name}")} sets {place} from {what}, so each "
                + "member would store another value. Remove that. "
                + "Let EF Core generate a GUID (a key, or ValueGeneratedOnAdd). Take a time from IApplyContext.Now, or from the state "
                + "machine's ReplicatedTime, a TimeProvider that CreateContext can pass to the context and its interceptors. "
                + $"If no command keeps that value, give the {(place == EntryValue ? "model" : "property")} "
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

    private static bool IsStoreToEntry(Instruction end) => end.Member is { DeclaringType: { } owner } set
        && ((set.Name == "set_CurrentValue" && owner.IsAssignableTo(typeof(MemberEntry)))
            || (set.Name is "set_Item" or "SetValues" && owner == typeof(PropertyValues)));

    // The clocks of Microsoft.Extensions and ASP.NET Core are read like the application's own.
    private static bool IsReadable(MethodBase method) =>
        method.DeclaringType is { IsArray: false } owner && (ReachableCode.IsOfApplication(owner) || method.Name == "get_UtcNow");

    private List<Instruction> CodeOf(MethodBase method)
    {
        try
        {
            return _code.TryGetValue(method, out List<Instruction>? code) ? code : _code[method] = Instruction.AllOf(method);
        }
        catch (Exception e) when (e is IOException or TypeLoadException or MissingMemberException or ArgumentException)
        {
            // It names something that is not deployed, so it cannot run either.
            return [];
        }
    }

    /// <summary>Adds the application's methods that these call, such as a helper that stamps all entries.</summary>
    private HashSet<MethodBase> WithCallees(IEnumerable<MethodBase> methods)
    {
        HashSet<MethodBase> all = [];
        for (int depth = 0; depth < MaxDepth; depth++)
        {
            methods = [.. methods.Where(all.Add).SelectMany(CalleesOf).Where(IsReadable)];
        }

        return all;

        IEnumerable<MethodBase> CalleesOf(MethodBase method) => CodeOf(method).SelectMany((_, at) => parts.TargetsOf(CodeOf(method), at))
            .Concat(MethodsOf(method.GetCustomAttribute<StateMachineAttribute>()?.StateMachineType));
    }

    /// <summary>Notes the fields of the context's parts, and the captured variables, through which such values pass.</summary>
    private void FollowFields(MethodBase[] methods)
    {
        for (int known = -1; known < _fields.Count; _results.Clear())
        {
            known = _fields.Count;
            foreach ((string source, Instruction end) in methods.SelectMany(method => UsesIn(method, 0)))
            {
                // A field that holds a clock is judged by the clock that it has, whatever its default is.
                if (end.Member is FieldInfo { DeclaringType: { } owner } field && field.FieldType != typeof(TimeProvider)
                    && !field.FieldType.IsSubclassOf(typeof(Delegate))
                    && (field.IsStatic || owner.Name.StartsWith('<') || parts.Has(owner)))
                {
                    _fields.TryAdd((field.Module, field.MetadataToken), source);
                }
            }
        }
    }

    /// <summary>Follows the value that an instruction pushes, and what is computed from it, to where it is stored or returned.</summary>
    private IEnumerable<Instruction> EndsOf(List<Instruction> code, int load, int depth, HashSet<int> variables)
    {
        List<Instruction> ends = [];
        HashSet<int> seen = [];
        for (int at = load + 1, above = 0; at < code.Count && seen.Add(at); at++)
        {
            Instruction next = code[at];
            if (next.Pops <= above)
            {
                above += next.Pushes - next.Pops;
                at = next.Code.FlowControl == FlowControl.Branch ? code.FindIndex(target => target.Offset == next.Number) - 1 : at;
                continue;
            }

            foreach (MethodBase called in depth < MaxDepth ? parts.TargetsOf(code, at).Where(IsReadable) : [])
            {
                int argument = next.Pops - above - (next.Code == OpCodes.Newobj ? 0 : 1);
                ends.AddRange(EndsOfVariable(CodeOf(called), "ldarg", argument, depth + 1, []).Where(static end => end.Verb != "ret"));
            }

            if (next.Code == OpCodes.Newobj && parts.Has(next.Member!.DeclaringType!))
            {
                // The value is in a field of the context or of a service now, which says nothing about the other fields.
                return ends;
            }

            if (next.Pushes == 0)
            {
                return next.Verb == "stloc" && variables.Add(next.Number)
                    ? ends.Concat(EndsOfVariable(code, "ldloc", next.Number, depth, variables))
                    : above == 0 ? ends.Append(next) : ends;
            }

            above = next.Pushes - 1;
        }

        return ends;
    }

    private IEnumerable<Instruction> EndsOfVariable(List<Instruction> code, string verb, int number, int depth, HashSet<int> seen) =>
        code.Index().Where(load => load.Item.Verb.StartsWith(verb, StringComparison.Ordinal) && load.Item.Number == number)
            .SelectMany(load => EndsOf(code, load.Index, depth, seen));

    private IEnumerable<(string Source, Instruction End)> UsesIn(MethodBase method, int depth)
    {
        List<Instruction> code = CodeOf(method);
        return from call in code.Index()
               let source = call.Item is { Member: FieldInfo field, Pushes: 1 }
                   ? _fields.GetValueOrDefault((field.Module, field.MetadataToken))
                   : parts.TargetsOf(code, call.Index).Select(called => ResultOf(called, depth + 1)).FirstOrDefault(s => s is not null)
               where source is not null
               from end in EndsOf(code, call.Index, 0, [])
               select (source, end);
    }

    /// <summary>What makes the method's result differ between members; null if nothing is known to.</summary>
    private string? ResultOf(MethodBase method, int depth)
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

        if (depth > MaxDepth || method is not MethodInfo function || function.ReturnType == typeof(void) || !IsReadable(method))
        {
            return null;
        }

        if (_results.TryAdd(method, null))
        {
            _results[method] = UsesIn(method, depth).FirstOrDefault(static use => use.End.Verb == "ret").Source;
        }

        return _results[method];
    }
}
