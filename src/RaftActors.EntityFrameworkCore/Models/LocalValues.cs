using System.Reflection;
using System.Reflection.Emit;
using RaftActors.Internal.Queries;

namespace RaftActors.EntityFrameworkCore.Models;

/// <summary>
/// Finds entities, value generators and contexts that put a new GUID, the clock or a random number into a mapped property. It reads their
/// compiled code, because they are often in another project than the state machine, where the analyzer does not look.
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
        IEnumerable<(MethodBase Method, string Source, IProperty Property)> stored =
            from method in properties.Select(static p => p.DeclaringType.ClrType).Append(context.GetType()).Distinct()
                .SelectMany(MethodsOf).Distinct()
            from use in values.UsesIn(method, 0)
            from property in properties
            where IsStoreTo(property, use.End)
            select (method, use.Source, property);
        IEnumerable<(MethodBase Method, string Source, IProperty Property)> generated =
            from property in properties
            from method in MethodsOf(property.GetValueGeneratorFactory()?.Invoke(property, property.DeclaringType).GetType())
            let source = values.ResultOf(method, 0)
            where source is not null
            select (method, source, property);
        if (stored.Concat(generated).FirstOrDefault() is ({ } culprit, var what, var target))
        {
            throw new InvalidOperationException(
                $"{culprit.DeclaringType!.Name}{(culprit is ConstructorInfo ? "" : $".{culprit.Name}")} sets "
                + $"{target.DeclaringType.ShortName()}.{target.Name} from {what}, so each member would store another value. Remove that. "
                + "Let EF Core generate a GUID (a key, or ValueGeneratedOnAdd), and take a time from IApplyContext.Now or from "
                + "HasDefaultValueSql(\"CURRENT_TIMESTAMP\"). If no command keeps that value, give the property "
                + $"HasAnnotation(\"{Exemption}\", true).");
        }
    }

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

    /// <summary>The instructions that end the statements in which a value is used, also through variables.</summary>
    private static IEnumerable<Instruction> EndsOf(List<Instruction> code, int load, HashSet<int> variables)
    {
        Instruction? end = code.Skip(load + 1).FirstOrDefault(static next => next.Verb is "stloc" or "stfld" or "stsfld" or "pop" or "ret"
            || next.Code.FlowControl is FlowControl.Cond_Branch or FlowControl.Throw || (next.Member is MethodBase && next.Pushes == 0));
        return end is not { Verb: "stloc" } ? new[] { end }.OfType<Instruction>()
            : !variables.Add(end.Number) ? []
            : code.Index().Where(other => other.Item.Verb is "ldloc" or "ldloca" && other.Item.Number == end.Number)
                .SelectMany(other => EndsOf(code, other.Index, variables));
    }

    private IEnumerable<(string Source, Instruction End)> UsesIn(MethodBase method, int depth)
    {
        List<Instruction> code = CodeOf(method);
        return from call in code.Index()
               let source = call.Item.Member is MethodInfo called ? ResultOf(called, depth + 1) : null
               where source is not null
               from end in EndsOf(code, call.Index, [])
               select (source, end);
    }

    /// <summary>What makes the method's result differ between members; null if nothing is known to.</summary>
    private string? ResultOf(MethodBase method, int depth)
    {
        if ((method.DeclaringType?.FullName, method.Name)
            is ("System.Guid", "NewGuid" or "CreateVersion7") or ("System.Ulid", "NewUlid") or ("System.Random", "get_Shared")
            or ("System.DateTime" or "System.DateTimeOffset", "get_Now" or "get_UtcNow" or "get_Today"))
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
