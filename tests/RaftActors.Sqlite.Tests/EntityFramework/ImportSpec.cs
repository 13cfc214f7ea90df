using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>Files that EF Core has written on plain SQLite found a stream.</summary>
[Trait("Tier", "Extended")]
public sealed class ImportSpec
{
    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task File_must_get_the_migrations_that_it_lacks(bool hasHistory, int version)
    {
        await using HostCluster cluster = Importing(hasHistory, version);
        await cluster.StartAllAsync();
        await cluster.System(1).GetRaftStream("crm").UntilAsync(status => status.EffectiveVersion == 2);
        await cluster.StopAllAsync();
        await cluster.StartAllAsync();

        RaftStream<Enroll> crm = cluster.System(1).GetRaftStream<Enroll>("crm");
        Assert.Equal(3.5m, await Elections.RetryAsync(() => crm.ProposeOnceAsync("once", new Enroll("new", 2m))));
    }

    [Fact]
    public async Task File_without_the_history_of_its_version_must_be_refused_at_the_first_start()
    {
        await using HostCluster cluster = Importing(hasHistory: false, version: 1);

        StreamStartException refusal = await Assert.ThrowsAsync<StreamStartException>(() => cluster.StartAsync(1));

        Assert.Contains("import it again as version 0", refusal.Message);
    }

    private static HostCluster Importing(bool hasHistory, int version)
    {
        string file = "";
        HostCluster cluster = new(1, streams: akka => akka.WithRaftStream<Crm>("crm", stream => stream.ImportFrom(file, version)));
        file = cluster.Folder.File("crm.db");
        using SqliteConnection plain = new($"Data Source={file};Pooling=false");
        using MigratedContext db = new(new DbContextOptionsBuilder().UseSqlite(plain).Options);
        Action create = hasHistory ? db.Database.Migrate : () => db.Database.EnsureCreated();
        create();
        db.Add(new Previous.Customer { Name = "old", Orders = { new() { Total = 1.5m } } });
        db.SaveChanges();
        return cluster;
    }

    private sealed class Crm() : NextCrm((1, "Initial"), (2, "Second"));
}
