using System.Reflection;
using System.Runtime.Loader;

namespace RaftActors.Node.Commands;

/// <summary>
/// <c>raftactors bench</c> and the two commands behind it. They are a program of the repository, tests/Benchmarks/Cluster, and no part
/// of this one.
/// </summary>
internal static class LoadGenerator
{
    private const string Project = "tests/Benchmarks/Cluster";

    private static readonly string[] Commands = ["bench", "bench-node", "bench-peer"];

    public static bool Has(string[] args) => args.Length > 0 && Commands.Contains(args[0], StringComparer.Ordinal);

    /// <summary>Runs the load generator in this process: anyone who kills or measures the process means what it does.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        if (Find(AppContext.BaseDirectory) is { } program)
        {
            MethodInfo main = AssemblyLoadContext.Default.LoadFromAssemblyPath(program).EntryPoint!;
            return (int)main.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [args], null)!;
        }

        await Console.Error.WriteLineAsync(
            $"raftactors: '{args[0]}' belongs to the load generator, which is in the repository of RaftActors only. There, write: "
            + $"dotnet run --project {Project} -c Release -- {string.Join(' ', args)}").ConfigureAwait(false);
        return ExitCode.Usage;
    }

    /// <summary>The built load generator, when a folder is inside of the repository; else null.</summary>
    public static string? Find(string folder)
    {
        // bin/CONFIGURATION/FRAMEWORK/, the same for all projects.
        DirectoryInfo output = new(Path.TrimEndingDirectorySeparator(folder));
        for (DirectoryInfo? above = output.Parent; above is not null; above = above.Parent)
        {
            string program = Path.Combine(above.FullName, Project, "bin", output.Parent!.Name, output.Name, "RaftActors.Bench.dll");
            if (File.Exists(program))
            {
                return program;
            }
        }

        return null;
    }
}
