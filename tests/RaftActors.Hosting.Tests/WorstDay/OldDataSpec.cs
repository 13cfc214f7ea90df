using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary><c>Raft:RestoreUntil</c> with the write-ahead log on real disks that have data.</summary>
public sealed class OldDataSpec
{
    [Fact]
    public async Task The_old_data_must_be_kept_aside_and_serve_again_when_it_is_moved_back()
    {
        using TemporaryFolder backups = new();
        string? until = null;
        await using HostCluster hosts = new(
            3,
            host =>
            {
                host.Configuration["Raft:BackupPath"] = backups.Path;
                host.Configuration["Raft:RestoreUntil"] = until;
                host.Services.AddRaftStream<Deposit>("main").AddHealthChecks();
            },
            akka => akka.WithRaftStream<Account>("main"))
        {
            Timeouts = InProcessCluster.QuickElections,
        };
        await hosts.StartAllAsync();
        await DepositAsync(1);
        await Task.Delay(100);
        until = BackedUpBank.Text(DateTimeOffset.UtcNow);
        await Task.Delay(100);
        await DepositAsync(10);

        await RestartAsync();
        Assert.Equal(101, await DepositAsync(100));
        await RestartAsync();
        Assert.Equal(102, await DepositAsync(1));

        await hosts.StopAllAsync();
        foreach (string data in hosts.Founders.Select(hosts.DataOf))
        {
            string aside = Assert.Single(Directory.GetDirectories(data, "before-restore-*"));
            Array.ForEach([.. Directory.GetDirectories(data).Except([aside])], folder => Directory.Delete(folder, recursive: true));
            Array.ForEach(Directory.GetDirectories(aside), folder => Directory.Move(folder, Path.Combine(data, Path.GetFileName(folder))));
        }

        await hosts.StartAllAsync();
        Assert.Equal(12, await DepositAsync(1));

        async Task RestartAsync()
        {
            await hosts.StopAllAsync();
            await hosts.StartAllAsync();
        }

        async Task<long> DepositAsync(long amount)
        {
            await hosts.ReadyAsync();
            return await hosts[1].GetRequiredService<RaftStream<Deposit>>().ProposeAsync(new Deposit(amount));
        }
    }
}
