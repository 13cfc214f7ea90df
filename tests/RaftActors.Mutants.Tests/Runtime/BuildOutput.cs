using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Finds what the build has made of other projects, in the configuration of this one. Nothing may be written there.</summary>
internal static class BuildOutput
{
    public const string LifeCycleProject = "RaftActors.LifeCycle.Tests";

    private static readonly DirectoryInfo Own = new(AppContext.BaseDirectory);

    public static string Configuration => Own.Parent!.Name;

    public static string OfTests(string project) => Path.Combine(Repository.Root, "tests", project, "bin", Configuration, Own.Name);

    /// <summary>The compiler's own output, which is never replaced by a precompiled file.</summary>
    public static string OfLibrary(string project) =>
        Path.Combine(Repository.Root, "src", project, "obj", Configuration, Own.Name, $"{project}.dll");
}
