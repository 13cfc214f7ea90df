using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>A cluster in virtual time with a backup folder, the declared stream <c>main</c> and the catalog <c>accounts</c>.</summary>
internal sealed class BackedUpBank : IAsyncDisposable
{
    public const string Main = "main";

    private readonly bool _isShared;

    /// <param name="nodes">The founders.</param>
    /// <param name="isShared">False for a folder on each node.</param>
    /// <param name="retention">As appsettings.json has it.</param>
    /// <param name="snapshotEvery">After so many entries, a log is compacted.</param>
    /// <param name="settings">More settings of all streams, as HOCON.</param>
    public BackedUpBank(int nodes = 3, bool isShared = true, string retention = "7d", int snapshotEvery = 20, string settings = "")
    {
        _isShared = isShared;
        Hosts = new VirtualHosts(
            nodes,
            host =>
            {
                host.Configuration["Raft:BackupPath"] = IsOn ? BackupPath ?? Path.Combine(Folder, isShared ? "" : "{NodeId}") : null;
                host.Configuration["Raft:AcceptLossUntil"] = AcceptLossUntil;
                host.Configuration["Raft:BackupRetention"] = retention;
                host.Configuration["Raft:RestoreUntil"] = RestoreUntil;
                host.Configuration["Raft:RestoreFrom"] = RestoreFrom;
                host.Configuration["Raft:RestoreAs"] = RestoreAs;
                host.Configuration["Raft:WaitForAllFounders"] = $"{WaitsForAll}";
                host.Configuration["Raft:HealEmptyDisks"] = $"{Heals}";
                host.Services.AddRaftStream<Deposit>(Main).AddHealthChecks();
                AddCatalog(host.Services);
            },
            akka =>
            {
                Array.ForEach(Streams, name => akka.WithRaftStream<Account>(name));
                if (HasLocks)
                {
                    akka.WithRaftLease();
                }
            })
        {
            Timeouts = HostCluster.ProductDefaults,
            Settings = $$"""
                raft-actors.stream-defaults { snapshot-every-entries = {{snapshotEvery}}, snapshot-reserved-entries = 2 }
                raft-actors.stream-defaults { {{settings}} }
                """,
        };
    }

    public VirtualHosts Hosts { get; }

    /// <summary>For the nodes that start from now on.</summary>
    public bool IsOn { get; set; } = true;

    /// <summary>For the nodes that start from now on.</summary>
    public string? AcceptLossUntil { get; set; }

    /// <inheritdoc cref="IsOn"/>
    public Action<IServiceCollection> AddCatalog { get; set; } = services => services.AddRaftCatalog<Account, Deposit>("accounts");

    /// <inheritdoc cref="IsOn"/>
    public string[] Streams { get; set; } = [Main];

    /// <inheritdoc cref="IsOn"/>
    public string? RestoreUntil { get; set; }

    /// <inheritdoc cref="IsOn"/>
    public string? RestoreFrom { get; set; }

    /// <inheritdoc cref="IsOn"/>
    public string? RestoreAs { get; set; }

    /// <summary>For the nodes that start from now on, in place of <see cref="Folder"/>.</summary>
    public string? BackupPath { get; set; }

    public bool WaitsForAll { get; init; } = true;

    public bool Heals { get; init; } = true;

    public bool HasLocks { get; init; }

    public string Folder => Hosts.Folder.File("backups");

    /// <summary>The date of the nodes.</summary>
    public DateTimeOffset Now => Hosts.System(Hosts.Running.First()).Scheduler.Now;

    private RaftStream<Deposit> Stream => Hosts[Hosts.Running.First()].GetRequiredService<RaftStream<Deposit>>();

    public static Task WaitAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds));

    public static string Text(DateTimeOffset time) => time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    public static void Expect((int Code, string Output) run, int code, params string[] patterns)
    {
        Assert.True(run.Code == code, $"exit code {run.Code}: {run.Output}");
        Assert.All(patterns, pattern => Assert.Matches(pattern, run.Output));
    }

    public string[] Files(string pattern) => Directory.GetFiles(Folder, pattern, SearchOption.AllDirectories);

    /// <summary>A file with entries of <see cref="Main"/> that later files follow.</summary>
    public async Task<string> RecentLogFileAsync() => Assert.Single((await FolderIndex.ReadAsync([Folder], false, null, default)).Histories)
        .Timelines.Single(stream => stream.Label == Main).Segments[^1].Slices[^3].Stored.Path;

    public async Task<BackedUpBank> StartAsync()
    {
        await Hosts.StartAllAsync();
        await Hosts.ReadyAsync();
        return this;
    }

    /// <summary>Runs the cluster without backups for so many deposits. The nodes that start afterwards have backups.</summary>
    public async Task RunWithoutBackupsAsync(int deposits)
    {
        IsOn = false;
        await StartAsync();
        await DepositAsync(deposits);
        IsOn = true;
    }

    /// <summary>Previews a forced recovery of <see cref="Main"/> on node 1. Returns the tool's arguments that carry it out.</summary>
    public async Task<string[]> PreviewRecoveryAsync()
    {
        string[] recover = $"recover --stream {Main} --survivor 1={Hosts.Address(1)} --system {HostCluster.SystemName}".Split(' ');
        (_, string preview) = await Hosts.RunToolAsync(recover);
        return [.. recover, "--confirm", Regex.Match(preview, "--confirm \"(.+?)\"").Groups[1].Value];
    }

    /// <summary>Deposits 1 so many times, a tenth of a second apart. Returns the balance, and a moment at which it held.</summary>
    public async Task<(long Balance, string Time)> DepositAsync(int times = 1, string? tenant = null)
    {
        long balance = 0;
        for (int i = 0; i < times; i++)
        {
            await WaitAsync(0.1);
            balance = await (tenant is null
                ? Stream.ProposeAsync(new Deposit(1))
                : (await Hosts.Catalog(Hosts.Running.First()).CreateAsync(tenant)).ProposeAsync(new Deposit(1)));
        }

        // Followers learn of a commit later than its leader.
        await WaitAsync(_isShared ? 0.002 : 0.3);
        return (balance, Text(Now));
    }

    public Task<long> ProposeAsync(long amount) => Stream.ProposeAsync(new Deposit(amount));

    public Task<long> BalanceAsync() => Stream.QueryAsync(new Balance());

    /// <summary>The tenants with their balances, such as <c>a=1 b=2</c>.</summary>
    public async Task<string> TenantsAsync() => string.Join(' ', await Task.WhenAll(
        (await Hosts.Catalog(1).ListAsync()).Select(async tenant => $"{tenant.Name}={await tenant.QueryAsync(new Balance())}")));

    public async Task<HealthReportEntry> HealthAsync(int node) => (await Hosts.ReadinessAsync(node)).Entries["raft-ready"];

    public TimeSpan AgeOf(int node) => RaftStreams.Get(Hosts.System(node)).Environment.Resources.Backups!().Age;

    /// <summary>Kills all nodes at once.</summary>
    public async Task KillAsync(bool losesDisks)
    {
        int[] nodes = [.. Hosts.Running];
        Array.ForEach(nodes, node => Hosts.MachineOf(node).Kill());

        // What is left of the processes must not reach the folder.
        string hidden = $"{Folder}.hidden";
        Directory.Move(Folder, hidden);
        await Hosts.StopAsync(nodes);
        Directory.Move(hidden, Folder);
        Array.ForEach(losesDisks ? nodes : [], Hosts.LoseDisk);
    }

    /// <summary>Runs a restore that must be refused, on a disk of its own.</summary>
    public async Task<(int Code, string Output)> TryRestoreAsync(params string[] arguments)
    {
        await KillAsync(losesDisks: true);
        return await Hosts.RestoreAsync(1, ["--from", Folder, .. arguments]);
    }

    /// <summary>Kills the nodes that run, restores all onto empty disks, and starts them. Returns what the tool has said last.</summary>
    public async Task<string> RestoreAsync(params string[] arguments)
    {
        await KillAsync(losesDisks: true);
        (int Code, string Output) run = (0, "");
        foreach (int node in Hosts.Founders)
        {
            Expect(run = await Hosts.RestoreAsync(node, ["--from", Folder, .. arguments]), 0);
        }

        await StartAsync();
        return run.Output;
    }

    /// <summary>The periods and gaps that the tool lists.</summary>
    public async Task<JsonNode[]> ListAsync()
    {
        (int Code, string Output) run = await Hosts.RunToolAsync("backup", "--list", Folder, "--json");
        Expect(run, 0);
        return [.. run.Output.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!)];
    }

    public Task<(int Code, string Output)> VerifyAsync() => Hosts.RunToolAsync("backup", "--verify", Folder);

    public ValueTask DisposeAsync() => Hosts.DisposeAsync();
}
