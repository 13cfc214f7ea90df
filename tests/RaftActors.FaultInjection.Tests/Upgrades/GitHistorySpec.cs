using RaftActors.Tests.Shared;
using Xunit.Sdk;

namespace RaftActors.FaultInjection.Tests.Upgrades;

public sealed class GitHistorySpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Shallow_clone_must_fetch_the_earlier_commit()
    {
        string earlier = await CloneAsync();

        await GitHistory.ExportAsync(_folder.File("clone"), earlier, _folder.File("source"));

        Assert.Equal("earlier", await File.ReadAllTextAsync(_folder.File("source/version")));
    }

    [Fact]
    public async Task Shallow_clone_without_an_origin_must_say_what_it_lacks()
    {
        string earlier = await CloneAsync();
        await GitAsync("clone", "remote", "remove", "origin");

        XunitException failure = await Assert.ThrowsAnyAsync<XunitException>(
            () => GitHistory.ExportAsync(_folder.File("clone"), earlier, _folder.File("source")));

        Assert.Contains($"build commit {earlier}", failure.Message, StringComparison.Ordinal);
        Assert.Contains("git fetch --unshallow", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>Clones the second of two commits, and returns the ID of the first.</summary>
    private async Task<string> CloneAsync()
    {
        await GitAsync("", "init", "origin");
        foreach (string version in (string[])["earlier", "today"])
        {
            await File.WriteAllTextAsync(_folder.File("origin/version"), version);
            await GitAsync("origin", "add", "version");
            await GitAsync("origin", "-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-m", version);
        }

        await GitAsync("", "clone", "--depth=1", "--origin=origin", new Uri(_folder.File("origin")).AbsoluteUri, "clone");
        return await GitAsync("origin", "rev-parse", "HEAD~1");
    }

    private async Task<string> GitAsync(string folder, params string[] arguments) =>
        (await GitHistory.GitAsync(_folder.File(folder), arguments)).MustBe(0).Output.Trim();
}
