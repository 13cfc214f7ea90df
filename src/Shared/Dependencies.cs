using System.Reflection;
using System.Runtime.Loader;

namespace RaftActors.Storage;

/// <summary>
/// .NET loads an assembly at its first use, and never tries again after a failure. Code that handles a lack of file descriptors could
/// not load what it needs, and would be broken for the life of the process.
/// </summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class Dependencies
{
    /// <summary>Loads the assemblies that this one references, and those that our other assemblies among them reference.</summary>
    public static void Preload() => Preload(typeof(Dependencies).Assembly);

    private static void Preload(Assembly own)
    {
        AssemblyLoadContext context = AssemblyLoadContext.GetLoadContext(own) ?? AssemblyLoadContext.Default;
        foreach (AssemblyName name in own.GetReferencedAssemblies())
        {
            try
            {
                Assembly loaded = context.LoadFromAssemblyName(name);
                if (name.Name!.StartsWith("RaftActors.", StringComparison.Ordinal))
                {
                    Preload(loaded);
                }
            }
            catch (IOException)
            {
                // The application was published without it, because it does not use the feature.
            }
        }
    }
}
