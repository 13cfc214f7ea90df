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
        if (Find() is { } program)
        {
            MethodInfo main = AssemblyLoadContext.Default.LoadFromAssemblyPath(program).EntryPoint!;
            return (int)main.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [args], null)!;
        }

        await Console.Error.WriteLineAsync(
            $"raftactors: '{args[0]}' belongs to the load generator, which is in the repository of RaftActors only. There, write: "
            + $"dotnet run --project {Project} -c Release -- {string.Join(' ', args)}").ConfigureAwait(false);
        return ExitCode.Usage;
    }

    /// <summary>A build in the repository leaves its path beside this program. A published or packed program has none.</summary>
    private static string? Find()
    {
        string note = Path.Combine(AppContext.BaseDirectory, "load-generator.txt");
        return File.Exists(note) && File.ReadAllText(note).Trim() is var program && File.Exists(program) ? program : null;
    }
}
