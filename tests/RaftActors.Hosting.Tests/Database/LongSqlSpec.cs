using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>SQL takes no virtual time, so these tests run in real time.</summary>
public sealed class LongSqlSpec : IAsyncLifetime
{
    private readonly HostCluster _hosts = new(
        1,
        host => host.Services.AddDbContextFactory<BlogContext>(options => options.UseRaft(Blogs.Name)).AddHealthChecks(),
        akka => akka.WithRaftStream<RaftDatabase>(Blogs.Name));

    public Task InitializeAsync() => _hosts.StartAsync(1);

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_token_must_interrupt_endless_SQL(bool inTransaction)
    {
        await using BlogContext db = Open();
        await db.Database.EnsureCreatedAsync();
        await using IDbContextTransaction? transaction = inTransaction ? await db.Database.BeginTransactionAsync() : null;
        using CancellationTokenSource stop = new(TimeSpan.FromMilliseconds(500));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => db.Database.ExecuteSqlRawAsync(Blogs.Endless + "SELECT count(*) FROM n", stop.Token));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_long_migration_must_leave_its_members_ready_and_not_advise_a_skip()
    {
        await using BlogContext db = Open();
        await db.Database.EnsureCreatedAsync();
        const long Sample = 5_000_000;
        TimeSpan took = await Blogs.TimeAsync(() => db.Database.ExecuteSqlAsync($"""
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {Sample}) SELECT count(*) FROM n
            """));
        long rows = (long)(Sample * (TimeSpan.FromSeconds(25) / took));
        Task migration = Task.Run(() => db.Database.ExecuteSqlAsync($"""
            CREATE TABLE counted AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) SELECT count(*) FROM n
            """));
        List<HealthReportEntry> seen = [];

        while (!migration.IsCompleted)
        {
            seen.Add((await _hosts.ReadinessAsync(1)).Entries["raft-ready"]);
            await Task.WhenAny(migration, Task.Delay(200));
        }

        await migration;
        Assert.DoesNotContain(seen, health => health.Status == HealthStatus.Unhealthy);
        Assert.Contains(seen, health => Regex.IsMatch($"{health.Description}", @"migration in entry \d+ has not returned for [1-9]\d"));
        Assert.False(_hosts.HasLogged("raftactors skip"));
    }

    private BlogContext Open() => _hosts[1].GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContext();
}
