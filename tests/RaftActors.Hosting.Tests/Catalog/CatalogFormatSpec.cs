using System.Text;
using System.Text.Json;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>The stored form of a catalog. The samples never change: every later release must read them, with the same result.</summary>
[Trait("Tier", "Quick")]
public sealed class CatalogFormatSpec
{
    private static readonly string Samples = Path.Combine(Repository.Root, "tests", "RaftActors.Hosting.Tests", "Catalog", "Samples");
    private static readonly string Snapshot = File.ReadAllText(Path.Combine(Samples, "0.3.0-snapshot.json")).TrimEnd();

    [Fact]
    public async Task Sample_log_must_replay_to_the_sample_snapshot()
    {
        CatalogStateMachine machine = new(_ => { });
        foreach ((int index, string line) in File.ReadLines(Path.Combine(Samples, "0.3.0-log.jsonl")).Index())
        {
            Assert.Null(machine.Apply(Encoding.UTF8.GetBytes(line), index + 1));
        }

        Assert.Equal(Snapshot, await SaveAsync(machine));
    }

    [Fact]
    public async Task Sample_snapshot_must_load_unchanged()
    {
        CatalogState? state = null;
        CatalogStateMachine machine = new(loaded => state = loaded);

        await machine.LoadSnapshotAsync(new MemoryStream(Encoding.UTF8.GetBytes(Snapshot)), CancellationToken.None);

        Assert.Equal((100u, 101u, 103u), (state!.Find("ann")!.Id, state.Find("böb")!.Id, state.Find("cy")!.Id));
        Assert.Equal(Snapshot, await SaveAsync(machine));
    }

    [Theory]
    [InlineData("""{"do":"rename","stream":100}""")]
    [InlineData("""{"do":"delete","stream":100,"keep_data":true}""")]
    public void Command_of_a_newer_release_must_stop_the_member_instead_of_being_skipped(string entry) =>
        Assert.Throws<JsonException>(() => new CatalogStateMachine(_ => { }).Apply(Encoding.UTF8.GetBytes(entry), 1));

    private static async Task<string> SaveAsync(CatalogStateMachine machine)
    {
        using MemoryStream saved = new();
        await machine.SaveSnapshotAsync(saved, CancellationToken.None);
        return Encoding.UTF8.GetString(saved.ToArray());
    }
}
