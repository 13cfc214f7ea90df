using System.Reflection;
using System.Runtime.Loader;
using RaftActors.Determinism.Rewriting;

namespace RaftActors.Determinism;

/// <summary>
/// A second copy of the program in this process. Its calls of clocks, random numbers, threads and the thread pool go to the
/// <see cref="EventLoop"/>. It shares no static field with the first copy, and no type other than those of the core library.
/// It is for one thread at a time.
/// </summary>
public sealed class Sandbox : AssemblyLoadContext
{
    private const string ContextName = "simulation";

    private static Sandbox? _instance;

    private readonly RewrittenAssemblies _assemblies = new();

    private Sandbox()
        : base(ContextName)
    {
    }

    public static bool IsInside { get; } = GetLoadContext(typeof(Sandbox).Assembly)!.Name == ContextName;

    /// <summary>Returns the sandbox's copy of a static method.</summary>
    public static T CopyOf<T>(T method)
        where T : Delegate
    {
        Type owner = method.Method.DeclaringType!;
        _instance ??= new Sandbox();
        return _instance.LoadFromAssemblyName(owner.Assembly.GetName()).GetType(owner.FullName!, throwOnError: true)!
            .GetMethod(method.Method.Name, BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)!.CreateDelegate<T>();
    }

    /// <summary>To be called after a <see cref="SimulationException"/>, as the abandoned threads may hold locks in static fields.</summary>
    public static void Renew() => _instance = null;

    // Tests report their results through the interfaces of xunit.abstractions.
    protected override Assembly? Load(AssemblyName assemblyName) =>
        assemblyName.Name is not ("System.Private.CoreLib" or "xunit.abstractions") && _assemblies.PathOf(assemblyName.Name!) is { } path
            ? LoadFromAssemblyPath(path)
            : null;
}
