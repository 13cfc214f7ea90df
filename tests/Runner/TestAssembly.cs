using System.Reflection;
using System.Runtime.Loader;

namespace RaftActors.Runner;

/// <summary>Finds the tiers that an assembly has tests of, without running its code. A test host takes seconds to find out.</summary>
internal static class TestAssembly
{
    private const BindingFlags Methods = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
        | BindingFlags.FlattenHierarchy;

    /// <returns>All tiers if the assembly cannot be inspected, so that the test host runs its tests or reports the problem.</returns>
    public static Tiers TiersOf(string file)
    {
        AssemblyLoadContext context = new(file, isCollectible: true);
        try
        {
            AssemblyDependencyResolver resolver = new(file);
            context.Resolving += (_, name) => resolver.ResolveAssemblyToPath(name) is { } path ? context.LoadFromAssemblyPath(path) : null;
            Type fact = context.LoadFromAssemblyName(new AssemblyName("xunit.core")).GetType("Xunit.FactAttribute", throwOnError: true)!;
            IEnumerable<Tiers> tiers =
                from type in context.LoadFromAssemblyPath(file).GetExportedTypes()
                where !type.IsAbstract || type.IsSealed // A static class is both.
                from method in type.GetMethods(Methods)
                where method.IsDefined(fact, inherit: true)
                select TierOf(type, method);
            return tiers.Aggregate(Tiers.None, (all, tier) => all | tier);
        }
        catch (Exception e) when (e is IOException or TypeLoadException or InvalidOperationException or BadImageFormatException)
        {
            return Tiers.All | Tiers.Search;
        }
        finally
        {
            context.Unload();
        }
    }

    private static Tiers TierOf(Type type, MethodInfo method)
    {
        List<CustomAttributeData> attributes = [.. method.CustomAttributes, .. type.Assembly.CustomAttributes];
        for (Type? declaring = type; declaring is not null; declaring = declaring.BaseType)
        {
            attributes.AddRange(declaring.CustomAttributes);
        }

        return attributes
            .Where(trait => trait.AttributeType.FullName == "Xunit.TraitAttribute" && trait.ConstructorArguments[0].Value is "Tier")
            .Select(trait => Enum.TryParse((string?)trait.ConstructorArguments[1].Value, ignoreCase: true, out Tiers tier) ? tier : 0)
            .Where(tier => tier != Tiers.None)
            .DefaultIfEmpty(Tiers.Full)
            .Max();
    }
}
