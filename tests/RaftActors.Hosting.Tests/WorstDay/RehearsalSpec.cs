using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>A rehearsal of a restore never acts on the world, and never takes the place of production.</summary>
[Collection(VirtualTime.Name)]
public sealed class RehearsalSpec
{
    private const string Asks = "Raft:RestoreAs.*must say what this restore is for";
    private const string Health = "is a rehearsal of a restore, which runs no jobs";

    [Theory]
    [InlineData(false, "has not written these backups")]
    [InlineData(true, "at another address")]
    public async Task A_restore_onto_other_nodes_must_ask_what_it_is_for(bool keepsBackupPath, string reason)
    {
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank other = await ElsewhereAsync(production, new(), 1, keepsBackupPath);
        await production.Hosts.StopAllAsync();

        Assert.Matches($"{Asks}.*{reason}", await RefusalAsync(other));
        Expect(await other.Hosts.RestoreWithoutPurposeAsync(1, "--from", production.Folder), 3, Asks, "--as");

        other.RestoreAs = "production";
        await other.StartAsync();
        Assert.Equal(3, await other.BalanceAsync());
        Assert.False(RaftStreams.Get(other.Hosts.System(1)).IsCopy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Former_production_must_not_return_beside_its_successor_unless_that_may_be_a_rehearsal(bool isOfRelease070)
    {
        await using BackedUpBank former = await Bank(new(), 1).StartAsync();
        await using BackedUpBank successor = await ReplaceAsync(former);
        if (isOfRelease070)
        {
            await successor.Hosts.StopAllAsync();
            RemoveAddresses(former);
        }

        await former.Hosts.StartAllAsync();
        await WaitAsync(70);

        string expected = isOfRelease070 ? "^Healthy" : "^Unhealthy.*a restore has replaced its cluster";
        Assert.Matches(expected, Describe(await former.HealthAsync(1)));
    }

    [Fact]
    public async Task Former_production_that_has_started_without_the_folder_must_stop_when_that_returns()
    {
        await using BackedUpBank former = await Bank(new()).StartAsync();
        await using BackedUpBank successor = await ReplaceAsync(former);
        await successor.Hosts.StopAllAsync();
        string[] files = former.Files("*.raftlog");
        Directory.Move(former.Folder, $"{former.Folder}.mount");
        await former.StartAsync();

        Directory.Move($"{former.Folder}.mount", former.Folder);
        await WaitAsync(70);
        await Assert.ThrowsAnyAsync<RaftActorsException>(former.BalanceAsync);
        await former.Hosts.StopAllAsync();
        await former.Hosts.StartAllAsync();
        await WaitAsync(70);

        await Assert.ThrowsAnyAsync<RaftActorsException>(former.BalanceAsync);
        Assert.Equal(files.Order(), former.Files("*.raftlog").Order());
    }

    [Fact]
    public async Task A_restore_from_a_file_must_ask_what_it_is_for()
    {
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank other = await ElsewhereAsync(production, new(), 1);
        other.RestoreFrom = other.Hosts.Folder.File("bank.backup");
        await RaftBackup.WriteAsync(production.Hosts.System(1), other.RestoreFrom);

        Assert.Matches($"{Asks}.*a backup file", await RefusalAsync(other));
        Expect(await other.Hosts.RestoreWithoutPurposeAsync(1, "--from", other.RestoreFrom), 3, Asks);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("production")]
    public async Task The_settings_of_production_must_not_start_a_second_one_beside_it(string? restoreAs)
    {
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank twin = Bank(new(), 1);
        (_, twin.RestoreUntil) = await production.DepositAsync(3);
        await WaitAsync(200);
        twin.BackupPath = production.Folder;
        twin.RestoreAs = restoreAs;
        Assert.Equal(production.Hosts.Address(1), twin.Hosts.Address(1));

        Assert.Matches("still runs.*Raft:RestoreAs", await RefusalAsync(twin));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rehearsal_must_run_no_job_also_after_a_restart_without_the_setting(bool usesTool)
    {
        World real = new(), world = new();
        await using BackedUpBank production = await Bank(real).StartAsync();
        await using BackedUpBank rehearsal = await RehearseAsync(production, world, usesTool);
        Assert.Equal(["reader", "service"], real.Acts);

        Assert.Equal(103, await rehearsal.ProposeAsync(100));
        await rehearsal.Hosts.StopAllAsync();
        rehearsal.RestoreAs = null;
        await StartRehearsalAsync(rehearsal);
        await rehearsal.DepositAsync(100, "test");

        Assert.Empty(world.Acts);
        Assert.True(RaftStreams.Get(rehearsal.Hosts.System(2)).IsCopy);
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => RaftLocks.Get(rehearsal.Hosts.System(1)).AcquireAsync("report"));
        Assert.Contains("rehearsal", refusal.Message, StringComparison.Ordinal);
        string nodes = string.Join(',', rehearsal.Hosts.Founders.Select(rehearsal.Hosts.Address));
        string status = (await rehearsal.Hosts.RunToolAsync("status", "--nodes", nodes, "--json")).Output;
        Assert.Contains(Health, status, StringComparison.Ordinal);
        Assert.DoesNotContain("Problem:", status, StringComparison.Ordinal);
        rehearsal.Hosts.System(1).GetRaftStream(Main).Link.Status.RestoreWarning = "another warning";
        await AllSayAsync(rehearsal, Health);
        Assert.Contains("another warning. Also, ", (await rehearsal.HealthAsync(1)).Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rehearsal_must_run_its_jobs_when_told_to_and_still_be_no_production()
    {
        World world = new();
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank rehearsal = await ElsewhereAsync(production, world, 1, keepsBackupPath: true);
        rehearsal.RestoreAs = "rehearsal-with-jobs";

        await StartRehearsalAsync(rehearsal, "is a rehearsal of a restore, which runs its jobs");
        await rehearsal.DepositAsync(100);

        Assert.Equal(["reader", "service"], world.Acts);
        Assert.Single(await production.ListAsync());
    }

    [Fact]
    public async Task Nodes_that_heal_or_join_must_learn_of_the_rehearsal_from_their_peers()
    {
        World world = new();
        await using BackedUpBank production = await Bank(new()).StartAsync();
        await using BackedUpBank rehearsal = await RehearseAsync(production, world, usesTool: true);
        VirtualHosts hosts = rehearsal.Hosts;
        await hosts.StopAsync(2);
        hosts.LoseDisk(2);

        await hosts.StartAsync(2);
        await hosts.StartAsync(4);
        Expect(await hosts.RunToolAsync("nodes", "add", "--node", hosts.Address(1), "--new", $"4={hosts.Address(4)}"), 0);
        await WaitAsync(30);
        await AllSayAsync(rehearsal, Health);
        foreach (int node in (int[])[2, 4])
        {
            RaftStream member = hosts.System(node).GetRaftStream(Main);
            await Poll.UntilAsync(async () =>
            {
                int leader = (int)(await member.GetStatusAsync()).Leader.Value;
                await hosts.System(leader).GetRaftStream(Main).TransferLeadershipAsync(member.NodeId);
                await WaitAsync(2);
                return (await member.GetStatusAsync()).Role == Role.Leader;
            });
            await rehearsal.DepositAsync(50);
        }

        Assert.Empty(world.Acts);
        Assert.Single(await production.ListAsync());

        // Alone, the node has nobody to tell it again.
        await hosts.StopAllAsync();
        await hosts.StartAsync(2);
        Assert.True(RaftStreams.Get(hosts.System(2)).IsCopy);
    }

    [Fact]
    public async Task A_rehearsal_that_addresses_a_node_of_production_must_not_switch_its_jobs_off()
    {
        await using BackedUpBank bank = await Bank(new()).StartAsync();
        (_, string moment) = await bank.DepositAsync(3);
        await WaitAsync(100);
        await bank.Hosts.StopAsync(1, 2);
        foreach (int node in (int[])[1, 2])
        {
            bank.Hosts.LoseDisk(node);
            Expect(await bank.Hosts.RestoreAsync(node, "--from", bank.Folder, "--until", moment, "--as", "rehearsal"), 0);
        }

        await Task.WhenAll(bank.Hosts.StartAsync(1), bank.Hosts.StartAsync(2));
        await WaitAsync(30);

        Assert.False(RaftStreams.Get(bank.Hosts.System(3)).IsCopy);
        await bank.Hosts.WarnedAsync("lists this node as a member");
    }

    [Fact]
    public async Task A_rehearsal_with_the_backup_path_of_production_must_not_become_its_successor()
    {
        World real = new();
        await using BackedUpBank production = await Bank(real).StartAsync();
        await using BackedUpBank rehearsal = await RehearseAsync(production, new(), usesTool: false);
        await rehearsal.ProposeAsync(1000);
        long balance = await production.ProposeAsync(10);
        await WaitAsync(15);
        await production.KillAsync(losesDisks: true);
        await rehearsal.DepositAsync(1000);
        real.Seen.Clear();

        production.RestoreUntil = Shop.Now;
        await production.StartAsync();

        Assert.Equal(balance + 1, await production.ProposeAsync(1));
        await Poll.UntilAsync(() => real.Acts is ["reader", "service"]);
    }

    [Fact]
    public async Task A_setting_that_contradicts_the_data_must_end_the_start()
    {
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank rehearsal = await ElsewhereAsync(production, new(), 1);
        rehearsal.RestoreAs = "rehearsal";
        await StartRehearsalAsync(rehearsal);
        await Task.WhenAll(rehearsal.Hosts.StopAllAsync(), production.Hosts.StopAllAsync());

        rehearsal.RestoreAs = "production";
        Assert.Matches("Raft:RestoreAs.*never becomes production", await RefusalAsync(rehearsal));
        rehearsal.RestoreAs = "test";
        Assert.Matches("Raft:RestoreAs.*must be production, rehearsal or", await RefusalAsync(rehearsal));
        production.RestoreAs = "rehearsal";
        Assert.Matches("Raft:RestoreAs.*data is that of production", await RefusalAsync(production));
        production.RestoreUntil = Shop.Now;
        Assert.Matches("Raft:RestoreAs.*data is that of production", await RefusalAsync(production));

        // The real restore, with the setting left over.
        production.Hosts.LoseDisk(1);
        Assert.Matches("Raft:RestoreAs.*the address and the backup path of production", await RefusalAsync(production));
    }

    [Fact]
    public async Task A_rehearsal_that_has_restored_nothing_must_not_serve_an_empty_state()
    {
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank rehearsal = await ElsewhereAsync(production, new(), 1, keepsBackupPath: true);
        rehearsal.RestoreAs = "rehearsal";
        await StartRehearsalAsync(rehearsal);
        await rehearsal.Hosts.StopAllAsync();
        rehearsal.Hosts.LoseDisk(1);

        await rehearsal.Hosts.StartAllAsync();
        await WaitAsync(15);

        Assert.Matches("^Unhealthy.*has restored nothing.*change it by a second", Describe(await rehearsal.HealthAsync(1)));
    }

    [Fact]
    public async Task The_receipt_of_a_rehearsal_must_neither_stop_nor_stand_in_for_the_real_restore()
    {
        await using BackedUpBank bank = await Bank(new(), 1).StartAsync();
        (long balance, bank.RestoreUntil) = await bank.DepositAsync(3);
        await WaitAsync(100);
        await bank.KillAsync(losesDisks: true);
        RemoveAddresses(bank);
        bank.RestoreAs = "rehearsal";
        await StartRehearsalAsync(bank);
        await bank.KillAsync(losesDisks: true);

        bank.RestoreAs = null;
        Assert.Matches($"{Asks}.*has been part of a rehearsal", await RefusalAsync(bank));
        bank.RestoreAs = "production";
        await bank.StartAsync();

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task The_plain_restore_from_a_folder_without_addresses_must_need_no_setting()
    {
        await using BackedUpBank bank = await Bank(new()).StartAsync();
        (long balance, bank.RestoreUntil) = await bank.DepositAsync(3);
        await WaitAsync(10);
        await bank.KillAsync(losesDisks: true);
        RemoveAddresses(bank);

        await bank.StartAsync();

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    /// <param name="overlaps">Production goes on writing beside the other cluster. Otherwise that is of release 0.7.0.</param>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_history_that_may_be_a_rehearsal_must_not_be_taken_for_the_successor(bool overlaps)
    {
        await using BackedUpBank production = await Bank(new(), 1).StartAsync();
        await using BackedUpBank other = await ElsewhereAsync(production, new(), 1, keepsBackupPath: true);
        other.RestoreFrom = other.Hosts.Folder.File("bank.backup");
        other.RestoreAs = "production";
        await RaftBackup.WriteAsync(production.Hosts.System(1), other.RestoreFrom);
        await (overlaps ? other.StartAsync() : Task.CompletedTask);
        long balance = await production.ProposeAsync(10);
        await WaitAsync(15);
        await production.Hosts.StopAllAsync();
        production.Hosts.LoseDisk(1);
        await WaitAsync(1);
        await (overlaps ? Task.CompletedTask : other.StartAsync());
        (_, string moment) = await other.DepositAsync(1500);
        await WaitAsync(10);
        await other.Hosts.StopAllAsync();
        if (!overlaps)
        {
            RemoveAddresses(production);
        }

        Expect(await production.Hosts.RestoreAsync(1, "--from", production.Folder), 5, "may be a rehearsal. Choose one with --history");
        Expect(await production.Hosts.RestoreAsync(1, "--from", production.Folder, "--until", moment), 5, "may be a rehearsal");
        production.RestoreUntil = Shop.Now;
        string refusal = await RefusalAsync(production);
        Assert.Contains("may be a rehearsal. Choose one with RestoreFrom", refusal, StringComparison.Ordinal);

        string founded = Regex.Match(refusal, @"(\S+): founded", RegexOptions.None, TimeSpan.FromMinutes(1)).Groups[1].Value;
        production.RestoreFrom = Path.Combine(production.Folder, founded);
        production.RestoreAs = "production";
        await production.StartAsync();
        Assert.Equal(balance, await production.BalanceAsync());
    }

    private static BackedUpBank Bank(World world, int nodes = 3) => new(nodes)
    {
        HasLocks = true,
        AddCatalog = services => services.AddSingleton(world).AddRaftCatalog<Account, Deposit>("accounts")
            .AddRaftReader<Outbox>(Main, "outbox").AddRaftLeaderService<Service>(Main).AddRaftLeaderService<Service>("accounts"),
    };

    /// <summary>Nodes at other addresses, not started, with the settings that restore a balance of 3 from production's folder.</summary>
    private static async Task<BackedUpBank> ElsewhereAsync(BackedUpBank production, World world, int nodes, bool keepsBackupPath = false)
    {
        (_, string moment) = await production.DepositAsync(3);
        await WaitAsync(100);
        BackedUpBank other = Bank(world, nodes);
        Array.ForEach([.. production.Hosts.Founders], _ => other.Hosts.NewPort());
        other.RestoreUntil = moment;
        other.RestoreFrom = production.Folder;
        other.BackupPath = keepsBackupPath ? production.Folder : null;
        return other;
    }

    /// <summary>Stops a cluster, and restores it as production onto one node at another address, which backs up a further write.</summary>
    private static async Task<BackedUpBank> ReplaceAsync(BackedUpBank former)
    {
        BackedUpBank successor = await ElsewhereAsync(former, new(), 1, keepsBackupPath: true);
        await former.Hosts.StopAllAsync();
        successor.RestoreAs = "production";
        await successor.StartAsync();
        await successor.DepositAsync();
        await WaitAsync(10);
        return successor;
    }

    /// <summary>A running rehearsal of three nodes that has kept the backup path. After the tool, no setting says what it is.</summary>
    private static async Task<BackedUpBank> RehearseAsync(BackedUpBank production, World world, bool usesTool)
    {
        BackedUpBank rehearsal = await ElsewhereAsync(production, world, 3, keepsBackupPath: true);
        if (usesTool)
        {
            string[] arguments = ["--from", production.Folder, "--until", rehearsal.RestoreUntil!, "--as", "rehearsal"];
            foreach (int node in rehearsal.Hosts.Founders)
            {
                Expect(await rehearsal.Hosts.RestoreAsync(node, arguments), 0, "belongs to a rehearsal");
            }

            rehearsal.RestoreUntil = null;
            rehearsal.RestoreFrom = null;
        }
        else
        {
            rehearsal.RestoreAs = "rehearsal";
        }

        await StartRehearsalAsync(rehearsal);
        return rehearsal;
    }

    private static async Task StartRehearsalAsync(BackedUpBank rehearsal, string health = Health)
    {
        await rehearsal.Hosts.StartAllAsync();
        await AllSayAsync(rehearsal, health);
    }

    private static Task AllSayAsync(BackedUpBank bank, string health) => Task.WhenAll(bank.Hosts.Running.Select(node => Poll.UntilAsync(
        async () => Describe(await bank.HealthAsync(node)),
        said => said.StartsWith($"{HealthStatus.Degraded}", StringComparison.Ordinal)
            && said.Split("; stream ").Any(part => part.Contains($"{Main}: ", StringComparison.Ordinal)
                && part.Contains(health, StringComparison.Ordinal)))));

    private static string Describe(HealthReportEntry health) => $"{health.Status}: {health.Description}";

    private static async Task<string> RefusalAsync(BackedUpBank bank) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => bank.Hosts.StartAsync(1))).Message;

    /// <summary>Turns the log files into those of release 0.7.0.</summary>
    private static void RemoveAddresses(BackedUpBank bank)
    {
        Array.ForEach(bank.Files("headers.json.zst"), File.Delete);
        foreach (string path in bank.Files("*.raftlog"))
        {
            (LogHeader header, long runsAt, _) =
                LogFile.ReadHeader(Path.GetDirectoryName(path)!, int.Parse(Path.GetFileNameWithoutExtension(path), provider: null))!;
            byte[] bytes = [.. LogFile.Encode(header with { Address = null }), .. File.ReadAllBytes(path)[(int)runsAt..]];
            File.WriteAllBytes(path, bytes);
        }
    }

    /// <summary>Records which parts of the application have acted.</summary>
    public sealed class World
    {
        public ConcurrentDictionary<string, bool> Seen { get; } = new();

        public string[] Acts => [.. Seen.Keys.Order(StringComparer.Ordinal)];
    }

    internal sealed class Outbox(World world) : IRaftReader<Deposit>
    {
        public Task ReadAsync(AppliedCommand<Deposit> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            Task.FromResult(world.Seen["reader"] = true);
    }

    internal sealed class Service(World world) : ILeaderService
    {
        public Task RunAsync(LeaderContext leader, CancellationToken cancellationToken) => Task.FromResult(world.Seen["service"] = true);
    }
}
