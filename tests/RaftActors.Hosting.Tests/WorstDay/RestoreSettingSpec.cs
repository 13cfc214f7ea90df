using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary><c>Raft:RestoreUntil</c> on empty disks. <see cref="OldDataSpec"/> has disks with data.</summary>
[Collection(VirtualTime.Name)]
public sealed class RestoreSettingSpec
{
    [Fact]
    public async Task Nodes_must_agree_on_the_moment_however_late_they_start_and_never_restore_again()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(2, "anna");
        (long balance, bank.RestoreUntil) = await bank.DepositAsync(30);
        await bank.DepositAsync(30, "later");
        await WaitAsync(10);
        await bank.KillAsync(losesDisks: true);

        await Task.WhenAll(bank.Hosts.StartAsync(1), bank.Hosts.StartAsync(2));
        await WaitAsync(120);
        await bank.Hosts.StartAsync(3);
        await bank.Hosts.ReadyAsync();
        Assert.Equal((balance + 1, "anna=2"), ((await bank.DepositAsync()).Balance, await bank.TenantsAsync()));

        await bank.Hosts.StopAllAsync();
        await bank.StartAsync();
        await bank.Hosts.StopAsync(2);
        bank.Hosts.LoseDisk(2);
        await bank.Hosts.StartAsync(2);
        await bank.Hosts.ReadyAsync();
        Assert.Equal(3, bank.Files("restored-*.json").Length);
        Assert.Equal(balance + 1, await bank.BalanceAsync());

        // The loss of all disks must not bring that old moment back either.
        await WaitAsync(30);
        await bank.KillAsync(losesDisks: true);
        await bank.Hosts.StartAllAsync();
        await WaitAsync(20);
        Assert.Contains("holds backups", (await bank.HealthAsync(1)).Description, StringComparison.Ordinal);
        bank.RestoreUntil = Text(bank.Now);
        await bank.Hosts.StopAllAsync();
        await bank.StartAsync();
        Assert.Equal(balance + 1, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_restore_that_is_killed_at_any_write_must_continue_at_the_next_start()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await bank.DepositAsync(30, "anna");
        (long balance, bank.RestoreUntil) = await bank.DepositAsync(30);
        await WaitAsync(100);
        await bank.KillAsync(losesDisks: true);

        int kills = 0;
        while (!await TryStartAsync(bank, killAtWrite: kills + 1))
        {
            kills++;
        }

        await bank.Hosts.ReadyAsync();
        Assert.InRange(kills, 5, 100);
        Assert.Equal((balance, "anna=30"), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Theory]
    [InlineData("10 minutes ago", "must be a date with a time and a zone")]
    [InlineData("14:02:59 UTC", "must be a date with a time and a zone")]
    [InlineData("2027-01-02 14:02:59", "must be a date with a time and a zone")]
    [InlineData("2099-01-02 14:02:59 UTC", "is in the future")]
    [InlineData("1999-01-02 14:02:59 UTC", "The nearest time that can be restored is")]
    public async Task A_time_that_cannot_be_restored_must_end_the_start_and_change_nothing(string time, string message)
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        (long balance, _) = await bank.DepositAsync(3);
        await bank.Hosts.StopAllAsync();

        bank.RestoreUntil = time;
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(bank.Hosts.StartAllAsync);

        Assert.Contains(message, failure.ToString(), StringComparison.Ordinal);
        bank.RestoreUntil = null;
        await bank.StartAsync();
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_a_restore_from_node_to_node_the_next_one_must_find_its_history(bool isSoon)
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, bank.RestoreUntil) = await bank.DepositAsync(3);
        await bank.DepositAsync(100);
        foreach (int node in bank.Hosts.Founders)
        {
            await bank.Hosts.StopAsync(node);
            bank.Hosts.LoseDisk(node);
            await bank.Hosts.StartAsync(node);
            await WaitAsync(10);
        }

        await bank.ProposeAsync(100);
        await WaitAsync(isSoon ? 0 : 200);
        await bank.Hosts.StopAllAsync();
        Array.ForEach([.. bank.Hosts.Founders], bank.Hosts.LoseDisk);
        await WaitAsync(5);
        bank.RestoreUntil = Shop.Now;
        if (isSoon)
        {
            string refusal = (await Assert.ThrowsAnyAsync<Exception>(() => bank.Hosts.StartAsync(1))).Message;
            Assert.Contains("Choose one with RestoreFrom, as FOLDER/NAME", refusal, StringComparison.Ordinal);
            bank.RestoreFrom = Path.Combine(bank.Folder, refusal.Split(": restored")[0].Split(' ')[^1]);
        }

        await bank.StartAsync();

        Assert.Equal(balance + 100, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_moment_that_failing_backups_have_missed_must_not_be_taken_for_the_newest_state()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await bank.DepositAsync(3);
        await WaitAsync(10);
        Directory.Move(bank.Folder, $"{bank.Folder}.away");
        (_, bank.RestoreUntil) = await bank.DepositAsync(100);
        await bank.Hosts.StopAllAsync();
        Directory.Move($"{bank.Folder}.away", bank.Folder);

        Exception failure = await Assert.ThrowsAnyAsync<Exception>(bank.Hosts.StartAllAsync);

        Assert.Contains("backups were failing when it stopped", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_of_each_node_must_be_refused_because_the_nodes_would_differ()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false).StartAsync();
        (_, bank.RestoreUntil) = await bank.DepositAsync(3);
        await WaitAsync(10);
        await bank.KillAsync(losesDisks: true);

        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => bank.Hosts.StartAsync(1));

        Assert.Matches("Raft:RestoreFrom.*the files of one node only", failure.Message);
    }

    /// <summary>False if the node has got to that write, and was killed there.</summary>
    private static async Task<bool> TryStartAsync(BackedUpBank bank, int killAtWrite)
    {
        TaskCompletionSource killed = new();
        Akka.Actor.ActorSystem? system = null;
        bank.Hosts.BeforeRun = (_, services) =>
        {
            Machine machine = Machine.Of(system = services.GetRequiredService<Akka.Actor.ActorSystem>());
            machine.OnWrite = () =>
            {
                if (--killAtWrite == 0)
                {
                    machine.Kill();
                    killed.SetResult();
                }
            };
            return Task.CompletedTask;
        };
        Task start = bank.Hosts.StartAsync(1);
        if (await Task.WhenAny(start, killed.Task) == start)
        {
            killAtWrite = -1;
            await start;
            return true;
        }

        await system!.Terminate();
        await Task.WhenAny(start, WaitAsync(60));
        await bank.Hosts.StopAllAsync();
        return false;
    }
}
