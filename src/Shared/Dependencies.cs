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
    /// <summary>Loads the assemblies that this one references.</summary>
    public static void Preload()
    {
        Assembly own = typeof(Dependencies).Assembly;
        AssemblyLoadContext context = AssemblyLoadContext.GetLoadContext(own) ?? AssemblyLoadContext.Default;
        foreach (AssemblyName name in own.GetReferencedAssemblies())
        {
            try
            {
                context.LoadFromAssemblyName(name);
            }
            catch (IOException)
            {
                // The application was published without it, because it does not use the feature.
            }
        }
    }
}
