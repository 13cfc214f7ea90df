using System.Reflection;
using System.Reflection.Emit;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using RaftActors.Internal.Queries;

namespace RaftActors.EntityFrameworkCore.Models;

/// <summary>
/// Finds entities, value generators, interceptors and contexts that put a new GUID, the clock or a random number into a mapped property.
/// It reads their compiled code, because they are often in another project than the state machine, where the analyzer does not look.
/// </summary>
internal sealed class LocalValues
{
    /// <summary>The annotation of a property that commands always overwrite.</summary>
    private const string Exemption = "RaftActors:SetByCommands";

    private const int MaxDepth = 4;

    private readonly Dictionary<MethodBase, string?> _results = [];

    /// <exception cref="InvalidOperationException">There is such a property.</exception>
    public static void Refuse(DbContext context)
    {
        LocalValues values = new();
        IProperty[] properties =
            [.. context.Model.GetEntityTypes().SelectMany(static t => t.GetFlattenedProperties()).Where(static p => p[Exemption] is null)];
        CoreOptionsExtension? options = context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>();
        object[] parts = [context, .. options?.Interceptors ?? []];
        IEnumerable<(MethodBase Method, string Source, string Target)> stored =
            from method in properties.Select(static p => p.DeclaringType.ClrType)
                .Concat(parts.Select(static part => part.GetType())).Distinct().SelectMany(MethodsOf).Distinct()
            from use in values.UsesIn(method, 0)
            from target in use.End.Member is { Name: "set_CurrentValue" } set && typeof(MemberEntry).IsAssignableFrom(set.DeclaringType)
                ? ["an entry's CurrentValue"]
                : properties.Where(property => IsStoreTo(property, use.End)).Select(NameOf)
            select (method, use.Source, target);
        IEnumerable<(MethodBase Method, string Source, string Target)> generated =
            from property in properties
            from method in MethodsOf(property.GetValueGeneratorFactory()?.Invoke(property, property.DeclaringType).GetType())
            let source = values.ResultOf(method, 0)
            where source is not null
            select (method, source, NameOf(property));
        if (stored.Concat(generated).FirstOrDefault() is ({ } culprit, var what, var place))
        {
            throw new InvalidOperationException(
                $"{culprit.DeclaringType!.Name}{(culprit is ConstructorInfo ? "" : $".{culprit.Name}")} sets {place} from {what}, so each "
                + "member would store another value. Remove that. "
                + "Let EF Core generate a GUID (a key, or ValueGeneratedOnAdd), and take a time from IApplyContext.Now or from "
                + "HasDefaultValueSql(\"CURRENT_TIMESTAMP\"). If no command keeps that value, give the property "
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

    private static List<Instruction> CodeOf(MethodBase method)
    {
        try
        {
            return Instruction.AllOf(method);
        }
        catch (Exception e) when (e is IOException or TypeLoadException or MissingMemberException or ArgumentException)
        {
            // It names something that is not deployed, so it cannot run either.
            return [];
        }
    }

    /// <summary>Follows the value that an instruction pushes, and what is computed from it, to where it is stored or returned.</summary>
    private static IEnumerable<Instruction> EndsOf(List<Instruction> code, int load, int depth, HashSet<int> variables)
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

            if (depth < MaxDepth && next.Member is MethodBase { DeclaringType: { IsArray: false } owner } called
                && ReachableCode.IsOfApplication(owner))
            {
                int argument = next.Pops - above - (next.Code == OpCodes.Newobj ? 0 : 1);
                ends.AddRange(EndsOfVariable(CodeOf(called), "ldarg", argument, depth + 1, []).Where(static end => end.Verb != "ret"));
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

    private static IEnumerable<Instruction> EndsOfVariable(List<Instruction> code, string verb, int number, int depth, HashSet<int> seen) =>
        code.Index().Where(load => load.Item.Verb.StartsWith(verb, StringComparison.Ordinal) && load.Item.Number == number)
            .SelectMany(load => EndsOf(code, load.Index, depth, seen));

    private IEnumerable<(string Source, Instruction End)> UsesIn(MethodBase method, int depth)
    {
        List<Instruction> code = CodeOf(method);
        return from call in code.Index()
               let source = call.Item.Member is MethodBase called ? ResultOf(called, depth + 1) : null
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
            or ("System.TimeProvider", "get_System")
            or ("System.Security.Cryptography.RandomNumberGenerator", "GetInt32" or "GetBytes" or "GetHexString" or "GetString")
            || (method is ConstructorInfo && method.DeclaringType == typeof(Random) && method.GetParameters() is []))
        {
            return $"{method.DeclaringType!.Name}.{method.Name.Replace("get_", "", StringComparison.Ordinal)}";
        }

        if (depth > MaxDepth || method is not MethodInfo { DeclaringType: { IsArray: false } owner } function
            || function.ReturnType == typeof(void) || !ReachableCode.IsOfApplication(owner))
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
