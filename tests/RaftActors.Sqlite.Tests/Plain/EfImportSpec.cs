using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.EntityFramework;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Plain;

/// <summary>A database that EF Core has created, one migration behind the application.</summary>
public sealed class EfImportSpec
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Migrations_that_the_history_lacks_must_run_on_the_imported_rows(int version)
    {
        using TemporaryFolder folder = new();
        string file = folder.File("crm.db");
        using (SqliteConnection plain = Music.Open(file))
        {
            await using MigratedContext previous = new(new DbContextOptionsBuilder().UseSqlite(plain).Options);
            await previous.Database.MigrateAsync();
            previous.Add(new EntityFramework.Previous.Customer { Name = "a", Orders = { new() { Total = 2.5m } } });
            await previous.SaveChangesAsync();
        }

        await using HostCluster cluster = new(1, null, akka => akka.WithRaftStream<Crm>("crm", stream => stream.ImportFrom(file, version)));
        await cluster.StartAsync(1);
        RaftStream<Enroll> crm = cluster.System(1).GetRaftStream<Enroll>("crm");

        Assert.Equal(3.5m, await crm.ProposeAsync(new Enroll("b", 1m)));
        await cluster.System(1).GetRaftStream("crm").UntilAsync(status => status.EffectiveVersion == 2);
        Assert.Equal(4.5m, await crm.ProposeAsync(new Enroll("c", 1m)));
    }

    private sealed class Crm() : NextCrm((1, "Initial"), (2, "Second"));
}
