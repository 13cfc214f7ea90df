using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner.Precompiling;

/// <summary>Compiles libraries with crossgen2, unless the cache has the result.</summary>
internal sealed class ReadyToRunCompiler(string program, BuildCache cache)
{
    private static readonly string[] Frameworks =
        [.. new[] { typeof(object), typeof(WebApplication) }.Select(type => Path.GetDirectoryName(type.Assembly.Location)!)];

    // The folder of a framework is named after its version.
    private readonly string[] _versions =
        [BuildCache.HashOfFile(program), RuntimeInformation.RuntimeIdentifier, .. Frameworks.Select(folder => Path.GetFileName(folder))];

    private int _compiled;

    /// <summary>How many libraries were missing in the cache.</summary>
    public int Compiled => _compiled;

    /// <summary>Gets the compiler that belongs to the SDK from NuGet.</summary>
    /// <param name="folder">For the files of the restore.</param>
    /// <returns>Null if that fails.</returns>
    public static async Task<ReadyToRunCompiler?> RestoreAsync(string folder, BuildCache cache)
    {
        (int exitCode, string output) = await Command.RunAsync(
            "dotnet", "msbuild", "src/RaftActors.Protocol", "-restore", "-t:ResolveFrameworkReferences;ResolveReadyToRunCompilers",
            "-p:UseCurrentRuntimeIdentifier=true", "-p:PublishReadyToRun=true", $"-p:ArtifactsPath={folder}", "-getItem:Crossgen2Tool");
        return exitCode == 0 ? new((string)JsonNode.Parse(output)!["Items"]!["Crossgen2Tool"]![0]!["FullPath"]!, cache) : null;
    }

    /// <returns>The precompiled file, in the cache.</returns>
    public async Task<string> CompileAsync(Library library)
    {
        // As Runtime.props publishes them: with the tasks and collections over our structs.
        bool hasOurGenerics = library.Name.StartsWith("RaftActors", StringComparison.Ordinal) || library.Name == "Akka";
        string[] options = hasOurGenerics ? ["-O", "--opt-cross-module:*", "--non-local-generics-module:*"] : ["-O"];
        string[] inputs = [library.Hash, .. library.HashesOfOurReferences(), .. options, .. _versions];
        string name = $"{library.Name}.dll";
        string entry = await cache.GetAsync(library.Name, inputs, folder => RunAsync(library, options, Path.Combine(folder, name)));
        return Path.Combine(entry, name);
    }

    private async Task RunAsync(Library library, string[] options, string target)
    {
        IEnumerable<string> references = Frameworks.Append(library.Folder).SelectMany(folder => (string[])["-r", $"{folder}/*.dll"]);
        (int exitCode, string output) = await Command.RunAsync(program, [library.Location, "-o", target, .. options, .. references]);
        if (exitCode != 0)
        {
            throw new InvalidOperationException($"Precompiling {library.Location} failed with exit code {exitCode}.\n{output}");
        }

        Interlocked.Increment(ref _compiled);
    }
}
