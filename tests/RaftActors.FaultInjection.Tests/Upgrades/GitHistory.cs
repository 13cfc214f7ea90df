using System.Formats.Tar;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Gets the files of an earlier commit. Where that is impossible the test fails and says why; it is never skipped.</summary>
internal static class GitHistory
{
    /// <summary>Writes the commit's files to a folder. A shallow clone first fetches that one commit from its origin.</summary>
    public static async Task ExportAsync(string repository, string commit, string folder)
    {
        ProcessResult result = await GitAsync(repository, "cat-file", "-e", $"{commit}^{{commit}}");

        // Only a clone that is shallow already: --depth would cut off the history of a complete one.
        if (result.Code != 0 && (await GitAsync(repository, "rev-parse", "--is-shallow-repository")).Is(0, "true"))
        {
            result = await GitAsync(repository, "fetch", "--quiet", "--no-tags", "--depth=1", "origin", commit);
        }

        Assert.True(
            result.Code == 0,
            $"The upgrade tests build commit {commit}, which {repository} does not contain and could not fetch. "
            + $"Run them in a clone with the full history ('git fetch --unshallow').\n{result}");

        using TemporaryFolder temporary = new();
        string archive = temporary.File("source.tar");
        (await GitAsync(repository, "archive", "--format=tar", "--output", archive, commit)).MustBe(0);
        await TarFile.ExtractToDirectoryAsync(archive, Directory.CreateDirectory(folder).FullName, overwriteFiles: false);
    }

    public static Task<ProcessResult> GitAsync(string folder, params string[] arguments) =>
        new TestProgram(["git", .. arguments]).In(folder).With("GIT_TERMINAL_PROMPT", "0").RunAsync();
}
