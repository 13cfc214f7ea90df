using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;
using RaftActors.Protocol;

namespace RaftActors.Internal.Values;

/// <summary>
/// The types that stored names may refer to. They come from the application's assemblies: the entry assembly, those that use RaftActors
/// or declare a stream's types, and what these reference with the same signing key or none. Stored data never adds an assembly.
/// </summary>
internal static class ApplicationTypes
{
    private static readonly Version AkkaVersion = typeof(Akka.Done).Assembly.GetName().Version!;
    private static readonly ConcurrentDictionary<Assembly, bool> Framework = new();
    private static readonly ConcurrentDictionary<Assembly, ILookup<string, Type>> Index = new();
    private static readonly ConcurrentDictionary<Assembly, Assembly[]> Closures = new();
    private static readonly ConcurrentDictionary<Assembly, bool> Roots = new();
    private static readonly ConcurrentDictionary<Assembly, bool> InUse = new();

    // Each tenant of a catalog asks for these when it starts.
    private static readonly ConcurrentDictionary<(Assembly In, Type Of), Type[]> Subtypes = new();

    public static bool IsFramework(Assembly assembly) => Framework.GetOrAdd(assembly, static a => IsFramework(a.GetName()));

    public static void AddRoot(Type contract)
    {
        foreach (Type type in Flatten(contract).Where(t => !IsFramework(t.Assembly)))
        {
            Roots[type.Assembly] = InUse[type.Assembly] = true;
        }
    }

    /// <summary>A type without its arguments, followed by the types that it is composed of.</summary>
    public static IEnumerable<Type> Flatten(Type type) => type.HasElementType
        ? Flatten(type.GetElementType()!)
        : type.GenericTypeArguments.SelectMany(Flatten).Prepend(ShapeAnalysis.Definition(type));

    /// <summary>The types that have or had this simple name, including those in the assembly of the declared type.</summary>
    public static IEnumerable<Type> Named(string name, Type declared) => Assemblies(declared).SelectMany(a => TypesOf(a)[name]).Distinct();

    /// <summary>The concrete subtypes of one of the application's types.</summary>
    public static IEnumerable<Type> SubtypesOf(Type type) =>
        type.IsSealed || IsFramework(type.Assembly) || IsRuntime(type.Assembly.GetName())
            ? []
            : AllSubtypesOf(type).Where(t => t != type && t is { IsAbstract: false, ContainsGenericParameters: false }).WithoutCopies(type);

    /// <summary>
    /// An assembly can be loaded into several contexts, as by a test runner that inspects it, or as a plugin. Of the copies of a type,
    /// this keeps the one that belongs with the declared type, and several only if nothing tells them apart.
    /// </summary>
    public static IEnumerable<Type> WithoutCopies(this IEnumerable<Type> types, Type declared) => types
        .GroupBy(type => (type.FullName, type.Assembly.GetName().Name))
        .SelectMany(copies => copies.Count() == 1
            ? copies.AsEnumerable()
            : copies.GroupBy(copy => Closeness(copy.Assembly, declared)).MaxBy(equal => equal.Key)!);

    public static bool HasGenericSubtypes(Type type) => !type.IsSealed && AllSubtypesOf(type).Any(t => t.IsGenericTypeDefinition);

    /// <summary>The static classes in the assembly of one of the application's types.</summary>
    public static IEnumerable<Type> StaticClassesBeside(Type type) => IsFramework(type.Assembly)
        ? []
        : TypesIn(type.Assembly).Where(t => t is { IsAbstract: true, IsSealed: true, IsGenericType: false })
            .OrderBy(t => t.FullName, StringComparer.Ordinal);

    /// <summary>The application's assemblies that declare a type or its arguments, and those that they reference.</summary>
    public static IEnumerable<Assembly> AssembliesOf(Type type) =>
        Flatten(type).Where(t => !IsFramework(t.Assembly)).SelectMany(t => Closures.GetOrAdd(t.Assembly, Closure));

    /// <summary>An assembly, and those of the application that it references.</summary>
    public static IEnumerable<Assembly> ReachedFrom(Assembly root) => Closures.GetOrAdd(root, Closure);

    public static IEnumerable<Type> TypesIn(Assembly assembly) => TypesOf(assembly).SelectMany(named => named).Distinct();

    private static IEnumerable<Type> AllSubtypesOf(Type type) => Assemblies(type).SelectMany(assembly => Subtypes.GetOrAdd(
        (assembly, type),
        static k => [.. TypesIn(k.In).Where(t => t.IsGenericTypeDefinition ? TypeNames.Derives(t, k.Of) : t.IsAssignableTo(k.Of))]));

    private static IEnumerable<Assembly> Assemblies(Type declared) => AppDomain.CurrentDomain.GetAssemblies()
        .Where(a => Roots.GetOrAdd(a, IsRoot))
        .SelectMany(a => Closures.GetOrAdd(a, Closure))
        .Concat(IsFramework(declared.Assembly) ? [] : [declared.Assembly])
        .Append(typeof(LogIndex).Assembly)
        .Distinct();

    private static int Closeness(Assembly copy, Type declared)
    {
        AssemblyLoadContext? context = AssemblyLoadContext.GetLoadContext(copy);
        AssemblyLoadContext? own = AssemblyLoadContext.GetLoadContext(typeof(ApplicationTypes).Assembly);
        Assembly[] declaring = [.. AssembliesOf(declared)];

        // A context leaves the list of all when it begins to unload.
        return declaring.Contains(copy) || (context != own && declaring.Any(a => AssemblyLoadContext.GetLoadContext(a) == context)) ? 4
            : !AssemblyLoadContext.All.Contains(context) ? 0
            : InUse.Keys.SelectMany(ReachedFrom).Contains(copy) ? 3
            : context == own ? 2
            : 1;
    }

    private static bool IsRoot(Assembly assembly) => !assembly.IsDynamic && IsApplication(assembly.GetName())
        && (assembly == Assembly.GetEntryAssembly() || assembly.GetReferencedAssemblies().Any(IsRuntime));

    // An assembly that uses only the attributes has no reference to RaftActors itself.
    private static bool IsRuntime(AssemblyName name) => name.Name is "RaftActors" or "RaftActors.Features" or "RaftActors.Serialization";

    private static bool IsFramework(AssemblyName name) => name.Name?.Split('.')[0] switch
    {
        "System" or "Microsoft" or "Newtonsoft" or "mscorlib" or "netstandard" => name.GetPublicKeyToken() is { Length: > 0 },
        "Akka" => name.Version?.Major == AkkaVersion.Major && name.Version.Minor == AkkaVersion.Minor,
        _ => false,
    };

    private static bool IsApplication(AssemblyName name) => !IsFramework(name) && !IsRuntime(name) && name.Name is not ("RaftActors.Dcf"
        or "RaftActors.Clustering" or "RaftActors.Coordination" or "RaftActors.Hosting" or "RaftActors.Journal" or "RaftActors.Sqlite"
        or "RaftActors.TestKit" or "RaftActors.Transport" or "RaftActors.EntityFrameworkCore" or "RaftActors.EntityFrameworkCore.Hosting");

    private static Assembly[] Closure(Assembly root)
    {
        byte[] key = root.GetName().GetPublicKeyToken() ?? [];
        List<Assembly> found = IsRuntime(root.GetName()) ? [] : [root];
        for (int i = 0; i < found.Count; i++)
        {
            foreach (AssemblyName reference in found[i].GetReferencedAssemblies().Where(IsApplication))
            {
                if ((reference.GetPublicKeyToken() is not { Length: > 0 } other || other.SequenceEqual(key))
                    && TryLoad(found[i], reference) is { } assembly && !found.Contains(assembly))
                {
                    found.Add(assembly);
                }
            }
        }

        return [.. found];
    }

    private static Assembly? TryLoad(Assembly from, AssemblyName reference)
    {
        try
        {
            return AssemblyLoadContext.GetLoadContext(from)?.LoadFromAssemblyName(reference);
        }
        catch (Exception e) when (e is IOException or BadImageFormatException)
        {
            // An optional dependency that was not deployed.
            return null;
        }
    }

    private static ILookup<string, Type> TypesOf(Assembly assembly) => Index.GetOrAdd(assembly, static assembly =>
    {
        Type?[] types;
        try
        {
            types = assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException e)
        {
            types = e.Types;
        }

        // Of our own types, only values such as LogIndex and NodeId belong in an application's data.
        bool isOurs = assembly == typeof(LogIndex).Assembly;
        return types.OfType<Type>()
            .Where(t => isOurs ? t is { IsValueType: true, IsPublic: true } : !(t.IsNested && t.Name.StartsWith('<')))
            .SelectMany(t => TypeNames.FormerNames(t).Append(TypeNames.WithoutArity(t.Name)), (type, name) => (type, name))
            .ToLookup(t => TypeNames.LastSegment(t.name), t => t.type, StringComparer.Ordinal);
    });
}
