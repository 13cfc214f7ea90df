using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner.Resuming;

/// <summary>Names the sources that are tested: the commit, and for a dirty tree <c>-dirty-</c> and a hash of its changes.</summary>
internal static class Revision
{
    /// <summary>The revision of the binaries. Without a build, they may be of other sources than the tree has now.</summary>
    public static async Task<string> OfRunAsync(Options options)
    {
        string stamp = Path.Combine(Directory.CreateDirectory("artifacts").FullName, $"built-{options.Configuration}.txt");
        string tree = await OfTreeAsync(".");
        if (!options.SkipsBuild)
        {
            await File.WriteAllTextAsync(stamp, tree);
            return tree;
        }

        string built = File.Exists(stamp) ? await File.ReadAllTextAsync(stamp) : Unknown();
        return built == tree ? tree : $"{tree}-built-from-{built}";
    }

    public static async Task<string> OfTreeAsync(string folder)
    {
        (int ExitCode, string Output)[] answers = await Task.WhenAll(
            GitAsync("rev-parse", "--short=12", "HEAD"),
            GitAsync("diff", "HEAD", "--name-only", "--no-renames", "-z"),
            GitAsync("ls-files", "--others", "--exclude-standard", "-z"));
        if (answers.Any(answer => answer.ExitCode != 0))
        {
            return Unknown();
        }

        string commit = answers[0].Output.Trim();
        string[] changed = (answers[1].Output + answers[2].Output).Split('\0', StringSplitOptions.RemoveEmptyEntries);
        IEnumerable<string> changes = changed.Order(StringComparer.Ordinal).Select(file => $"{file} {Content(Path.Combine(folder, file))}");
        return changed.Length == 0 ? commit : $"{commit}-dirty-{BuildCache.HashOf(changes)[..12]}";

        Task<(int, string)> GitAsync(params string[] arguments) => Command.RunAsync("git", ["-C", folder, .. arguments]);
    }

    private static string Content(string file) => File.Exists(file) ? BuildCache.HashOfFile(file) : "deleted";

    /// <summary>It equals no other revision.</summary>
    private static string Unknown() => $"unknown-{Guid.NewGuid():N}";
}
