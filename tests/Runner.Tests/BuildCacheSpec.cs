using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner.Tests;

[Trait("Tier", "Quick")]
public sealed class BuildCacheSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private BuildCache Cache => new(_folder.Path);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Entry_must_be_that_of_the_first_build_of_its_inputs_that_succeeds()
    {
        await Assert.ThrowsAsync<IOException>(() => Cache.GetAsync("name", ["a"], _ => throw new IOException()));

        string entry = await Cache.GetAsync("name", ["a"], async folder =>
        {
            await GetAsync("a", "of a concurrent run");
            await File.WriteAllTextAsync(Path.Combine(folder, "file"), "too late");
        });

        Assert.Equal([entry], Directory.GetDirectories(_folder.Path));
        Assert.Equal(entry, await Cache.GetAsync("name", ["a"], _ => throw new InvalidOperationException("Built again.")));
        Assert.Equal("of a concurrent run", await File.ReadAllTextAsync(Path.Combine(entry, "file")));
        Assert.NotEqual(entry, await GetAsync("b"));
    }

    [Fact]
    public async Task Pruning_must_keep_what_is_in_use_and_what_is_not_its_own()
    {
        string inUse = await GetAsync("in use"), recent = Aged(await GetAsync("recent"), days: 1);
        string foreign = Aged(Directory.CreateDirectory(_folder.File("foreign")).FullName, days: 99);
        Aged(await GetAsync("unused"), days: 99);
        Aged(Directory.CreateDirectory(_folder.File("killed.raft-partial")).FullName, days: 1);

        Cache.Prune();
        Assert.Equivalent(new[] { inUse, recent, foreign }, Directory.GetDirectories(_folder.Path), strict: true);

        Cache.Prune(maxBytes: 0);
        Assert.Equivalent(new[] { inUse, foreign }, Directory.GetDirectories(_folder.Path), strict: true);
    }

    private static string Aged(string folder, int days)
    {
        Directory.SetLastWriteTimeUtc(folder, DateTime.UtcNow.AddDays(-days));
        return folder;
    }

    private Task<string> GetAsync(string input, string text = "text") =>
        Cache.GetAsync("name", [input], folder => File.WriteAllTextAsync(Path.Combine(folder, "file"), text));
}
