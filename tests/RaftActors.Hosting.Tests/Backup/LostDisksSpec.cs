using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>Nodes that start on empty disks beside their backups must not found an empty service, and all others must start.</summary>
[Collection(VirtualTime.Name)]
public sealed class LostDisksSpec
{
    private const string Advice = "holds backups.* raftactors restore --from .* To start empty instead, move";

    // A member that has met the stream cannot tell whether the others are healthy, so it leaves the remedy to the status.
    private const string Hint = "Follow 'raftactors status'.*backups";

    [Theory]
    [InlineData(3, true, true)]
    [InlineData(3, false, false)]
    [InlineData(1, true, false)]
    public async Task Nodes_must_not_serve_until_those_very_disks_are_restored(int nodes, bool isShared, bool waitsForAll)
    {
        await using BackedUpBank bank = await LoseAllAsync(new BackedUpBank(nodes, isShared) { WaitsForAll = waitsForAll });
        string[] files = bank.Files("*");

        // A stream that the backups lack must wait too, or the disks could not be restored.
        bank.Streams = ["added", Main];
        await AssertRefusesAsync(bank);
        await AssertRefusesAsync(bank);
        Assert.Equal(files, bank.Files("*"));
        await RestoreInPlaceAsync(bank.Hosts, bank.Folder);
        await bank.StartAsync();

        Assert.Equal((6, "anna=2"), (await bank.ProposeAsync(1), await bank.TenantsAsync()));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Nodes_must_start_empty_when_they_are_restarted_without_the_backups(int nodes)
    {
        await using BackedUpBank bank = await LoseAllAsync(new BackedUpBank(nodes));
        await AssertRefusesAsync(bank);

        // Without a restart, this may be a mount that has failed.
        Directory.Move(bank.Folder, $"{bank.Folder}.old");
        await WaitAsync(10);
        foreach (int node in bank.Hosts.Founders)
        {
            Assert.Equal(HealthStatus.Unhealthy, (await bank.HealthAsync(node)).Status);
            await bank.Hosts.StopAsync(node);
            await bank.Hosts.StartAsync(node);
        }

        await bank.Hosts.ReadyAsync();
        Assert.Equal((1, ""), (await bank.ProposeAsync(1), await bank.TenantsAsync()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_node_with_backups_must_hold_back_the_others_also_while_it_is_restored(bool waitsForAll)
    {
        await using BackedUpBank bank = await LoseAllAsync(new BackedUpBank(isShared: false) { WaitsForAll = waitsForAll });
        Directory.Delete(Path.Combine(bank.Folder, "1"), recursive: true);
        Directory.Delete(Path.Combine(bank.Folder, "2"), recursive: true);

        await RestartAsync(bank);
        await WaitAsync(15);
        Assert.Matches(Advice, (await bank.HealthAsync(3)).Description);
        await bank.Hosts.StopAsync(3);
        await WaitAsync(10);

        HealthReportEntry health = await bank.HealthAsync(1);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Matches("node 3 has signs of earlier data.*Raft:RestoreUntil", health.Description);
        Assert.True((await Assert.ThrowsAsync<ProposalFailedException>(() => bank.ProposeAsync(1))).IsCertainlyNotApplied);
        await RestoreInPlaceAsync(bank.Hosts, bank.Folder);
        await bank.StartAsync();
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Nodes_that_lose_their_disks_one_after_another_must_name_the_backups(bool heals)
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false) { Heals = heals }.StartAsync();
        await bank.DepositAsync(5);
        await WaitAsync(10);
        foreach (int node in bank.Hosts.Founders)
        {
            await bank.Hosts.StopAsync(node);
            bank.Hosts.LoseDisk(node);
            await bank.Hosts.StartAsync(node);
            await WaitAsync(1);
        }

        await AssertNamesBackupsAsync(bank);
        await RestartAsync(bank);
        await AssertNamesBackupsAsync(bank);

        // As they advise.
        await bank.RestoreAsync();
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Damaged_backups_must_count_too()
    {
        await using BackedUpBank bank = await LoseAllAsync(new BackedUpBank(1));
        Array.ForEach(bank.Files("*.raftlog"), path => File.WriteAllText(path, "damaged"));

        await AssertRefusesAsync(bank);
    }

    [Fact]
    public async Task A_folder_that_cannot_be_read_must_hold_back_only_a_node_without_data_and_only_until_it_can()
    {
        await using BackedUpBank bank = new(1, isShared: false);
        File.CreateSymbolicLink(bank.Folder, bank.Folder);
        await bank.Hosts.StartAllAsync();
        await bank.Hosts.WarnedAsync("cannot tell whether");
        Assert.Equal(HealthStatus.Unhealthy, (await bank.HealthAsync(1)).Status);
        File.Delete(bank.Folder);
        await bank.Hosts.ReadyAsync();

        await bank.Hosts.StopAllAsync();
        Directory.Delete(bank.Folder, recursive: true);
        File.CreateSymbolicLink(bank.Folder, bank.Folder);
        bank.Streams = ["added", Main];
        await bank.Hosts.StartAllAsync();
        await WaitAsync(5);

        Assert.True((await bank.Hosts.System(1).GetRaftStream("added").GetStatusAsync()).IsReady);
    }

    [Fact]
    public async Task A_lost_stream_must_not_pass_for_one_that_a_deployment_adds()
    {
        await using BackedUpBank bank = await LoseAllAsync(new BackedUpBank());
        bank.AddCatalog = _ => { };
        await bank.Hosts.StartAsync(1);
        bank.Streams = [];
        await bank.Hosts.StartAsync(2);
        await WaitAsync(40);

        Assert.Equal(HealthStatus.Unhealthy, (await bank.HealthAsync(1)).Status);
    }

    [Fact]
    public async Task A_late_founder_and_a_replaced_disk_must_take_part_even_in_founding_a_new_stream()
    {
        await using BackedUpBank bank = new() { WaitsForAll = false, AddCatalog = _ => { } };
        await Task.WhenAll(bank.Hosts.StartAsync(1), bank.Hosts.StartAsync(2));
        await bank.Hosts.ReadyAsync();
        await bank.DepositAsync(5);
        await WaitAsync(10);
        Assert.NotEmpty(bank.Files("*.raftlog"));
        await bank.Hosts.StartAsync(3);
        await bank.Hosts.ReadyAsync();

        await bank.Hosts.StopAllAsync();
        bank.Hosts.LoseDisk(1);
        bank.Streams = ["added", Main];
        await bank.StartAsync();

        Assert.Equal(5, await bank.BalanceAsync());
        Assert.False(bank.Hosts.HasLogged("does not serve: "));
    }

    [Fact]
    public async Task Another_application_must_be_founded_beside_the_backups()
    {
        await using BackedUpBank bank = await LoseAllAsync(new BackedUpBank(1));
        await using Blogs blogs = await new Blogs { Services = host => host.Configuration["Raft:BackupPath"] = bank.Folder }.StartAsync();

        Assert.Equal(1, (await blogs.AddAsync(1, "first")).Id);
    }

    [Fact]
    public async Task A_file_must_be_imported_at_the_first_start_and_not_again_after_the_loss()
    {
        using TemporaryFolder folder = new();
        string file = folder.File("blogs.db");
        string connection = $"Data Source={file};Pooling=false";
        await using (BlogContext plain = new(new DbContextOptionsBuilder<BlogContext>().UseSqlite(connection).Options))
        {
            await plain.Database.EnsureCreatedAsync();
            plain.Add(new Blog { Name = "imported" });
            await plain.SaveChangesAsync();
        }

        await using Blogs blogs = await new Blogs
        {
            Services = host => host.Configuration["Raft:BackupPath"] = folder.File("backups"),
            Stream = stream => stream.ImportFrom(file, version: 1),
        }.StartAsync();
        await blogs.AddAsync(1, "added");
        await WaitAsync(15);
        await blogs.Hosts.StopAllAsync();
        Array.ForEach([1, 2, 3], blogs.Hosts.LoseDisk);

        await blogs.Hosts.StartAllAsync();
        await WaitAsync(10);
        Assert.Matches(Advice, (await Assert.ThrowsAsync<QueryFailedException>(() => blogs.NamesAsync(1))).Message);

        await RestoreInPlaceAsync(blogs.Hosts, folder.File("backups"));
        await blogs.StartAsync();
        Assert.Equal(3, (await blogs.AddAsync(2, "next")).Id);
    }

    private static async Task<BackedUpBank> LoseAllAsync(BackedUpBank bank)
    {
        await bank.StartAsync();
        await bank.DepositAsync(2, "anna");
        await bank.DepositAsync(5);
        await WaitAsync(10);
        await bank.KillAsync(losesDisks: true);
        return bank;
    }

    /// <summary>Starts or restarts all nodes, and leaves them running.</summary>
    private static async Task RestartAsync(BackedUpBank bank)
    {
        await bank.Hosts.StopAllAsync();
        bank.Hosts.Log.Clear();
        await bank.Hosts.StartAllAsync();
    }

    private static async Task AssertNamesBackupsAsync(BackedUpBank bank)
    {
        await WaitAsync(15);
        foreach (int node in bank.Hosts.Founders)
        {
            HealthReportEntry health = await bank.HealthAsync(node);
            Assert.Equal(HealthStatus.Unhealthy, health.Status);
            Assert.Matches(Hint, health.Description);
            Assert.Matches($"node {node} does not serve.*{Hint}", string.Join('\n', bank.Hosts.Log));
        }

        string nodes = string.Join(',', bank.Hosts.Founders.Select(bank.Hosts.Address));
        Expect(await bank.Hosts.RunToolAsync("status", "--nodes", nodes), 10, "Next: +Raft__RestoreUntil=");
    }

    /// <inheritdoc cref="RestartAsync"/>
    private static async Task AssertRefusesAsync(BackedUpBank bank)
    {
        await RestartAsync(bank);
        await AssertNamesBackupsAsync(bank);

        ProposalFailedException refusal = await Assert.ThrowsAsync<ProposalFailedException>(() => bank.ProposeAsync(1));
        Assert.True(refusal.IsCertainlyNotApplied);
        Assert.Matches(Advice, refusal.Message);
        RaftStream<Deposit> main = bank.Hosts[1].GetRequiredService<RaftStream<Deposit>>();
        await Assert.ThrowsAsync<QueryFailedException>(() => main.QueryAsync(new Balance(), ReadConsistency.Stale));
    }

    private static async Task RestoreInPlaceAsync(VirtualHosts hosts, string folder)
    {
        await hosts.StopAllAsync();
        foreach (int node in hosts.Founders)
        {
            Expect(await hosts.RestoreAsync(node, "--from", folder), 0);
        }
    }
}
