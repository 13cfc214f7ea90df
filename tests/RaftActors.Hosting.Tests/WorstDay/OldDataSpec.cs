using Microsoft.Extensions.DependencyInjection;
using Microsoft.Win32.SafeHandles;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Journal;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>Backups and <c>Raft:RestoreUntil</c> with the write-ahead log on real disks that have data.</summary>
public sealed class OldDataSpec
{
    private string? _until;
    private string? _acceptLossUntil;

    [Fact]
    public async Task Old_copies_of_all_disks_must_be_noticed_and_restored_as_the_status_says()
    {
        using TemporaryFolder copies = new();
        await using HostCluster hosts = NewHosts();
        await hosts.StartAllAsync();
        await DepositAsync(hosts, 1);
        await hosts.StopAllAsync();
        Array.ForEach([.. hosts.Founders], node => Copy(hosts.DataOf(node), copies.File($"{node}")));
        await hosts.StartAllAsync();
        await DepositAsync(hosts, 10);
        await hosts.StopAllAsync();
        await Task.Delay(TimeSpan.FromSeconds(1));
        foreach (int node in hosts.Founders)
        {
            Directory.Delete(hosts.DataOf(node), recursive: true);
            Copy(copies.File($"{node}"), hosts.DataOf(node));
        }

        DateTimeOffset now = DateTimeOffset.UtcNow;
        await hosts.StartAllAsync();
        await Poll.UntilAsync(
            async () => (_until = (await DiagnoseAsync())?.Command?.Split("Raft__RestoreUntil=").ElementAtOrDefault(1)) is not null);
        await RestartAsync(hosts);

        Assert.Equal(111, await DepositAsync(hosts, 100));

        async Task<Diagnosis?> DiagnoseAsync() => ClusterDiagnosis.Of(await Task.WhenAll(hosts.Founders.Select(AskAsync)), "", now);

        async Task<NodeAnswer> AskAsync(int node)
        {
            RaftStreams streams = RaftStreams.Get(hosts.System(node));
            return new(hosts.Address(node), [.. (await streams.GetStatusAsync()).Select(status => NodeReports.Of(status, streams))]);
        }
    }

    [Fact]
    public async Task A_single_node_whose_log_was_repaired_with_an_accepted_loss_must_serve()
    {
        using TemporaryFolder shorter = new();
        await using HostCluster hosts = NewHosts(1);
        string log = Path.Combine(hosts.DataOf(1), "log");
        await hosts.StartAllAsync();
        await DepositAsync(hosts, 1);
        await hosts.StopAllAsync();
        Copy(hosts.DataOf(1), shorter.Path);
        await hosts.StartAllAsync();
        await DepositAsync(hosts, 10);
        await hosts.StopAllAsync();

        // The log ends before the second deposit, and its segment is cut short.
        Directory.Delete(hosts.DataOf(1), recursive: true);
        Copy(shorter.Path, hosts.DataOf(1));
        string segment = Directory.GetFiles(log, "*.wal").Min()!;
        File.WriteAllBytes(segment, File.ReadAllBytes(segment)[..^1]);
        Assert.NotNull(JournalTool.Repair(log).Damage);
        await hosts.StartAllAsync();

        Assert.Equal(101, await DepositAsync(hosts, 100));
        await RestartAsync(hosts);
        Assert.Equal(102, await DepositAsync(hosts, 1));
    }

    [LinuxFact]
    public async Task A_backup_folder_that_hangs_must_not_stop_a_node_that_has_its_data()
    {
        await using HostCluster hosts = NewHosts(1);
        await hosts.StartAllAsync();
        await DepositAsync(hosts, 1);
        await hosts.StopAllAsync();

        // Opening a named pipe blocks until somebody opens it for writing.
        string pipe = Directory.GetFiles(hosts.Folder.File("backups"), "0000.raftlog", SearchOption.AllDirectories).Max()!;
        File.Delete(pipe);
        ProcessResult created = await new TestProgram(["mkfifo", pipe]).RunAsync();
        Assert.Equal(0, created.Code);
        try
        {
            await hosts.StartAllAsync().WaitAsync(TimeSpan.FromSeconds(30));
            Assert.Equal(11, await DepositAsync(hosts, 10));
        }
        finally
        {
            using SafeFileHandle writer = File.OpenHandle(pipe, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            File.Delete(pipe);
        }
    }

    [Fact]
    public async Task The_old_data_must_be_kept_aside_and_serve_again_when_it_is_moved_back()
    {
        await using HostCluster hosts = NewHosts();
        await hosts.StartAllAsync();
        await DepositAsync(hosts, 1);
        await Task.Delay(100);
        _until = BackedUpBank.Text(DateTimeOffset.UtcNow);
        await Task.Delay(100);
        await DepositAsync(hosts, 10);

        await RestartAsync(hosts);
        Assert.Equal(101, await DepositAsync(hosts, 100));
        await RestartAsync(hosts);
        Assert.Equal(102, await DepositAsync(hosts, 1));

        await hosts.StopAllAsync();
        foreach (string data in hosts.Founders.Select(hosts.DataOf))
        {
            string aside = Assert.Single(Directory.GetDirectories(data, "before-restore-*"));
            Array.ForEach([.. Directory.GetDirectories(data).Except([aside])], folder => Directory.Delete(folder, recursive: true));
            Array.ForEach(Directory.GetDirectories(aside), folder => Directory.Move(folder, Path.Combine(data, Path.GetFileName(folder))));
        }

        _acceptLossUntil = BackedUpBank.Text(DateTimeOffset.UtcNow);
        await hosts.StartAllAsync();
        Assert.Equal(12, await DepositAsync(hosts, 1));
    }

    private static void Copy(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    private static async Task RestartAsync(HostCluster hosts)
    {
        await hosts.StopAllAsync();
        await hosts.StartAllAsync();
    }

    private static async Task<long> DepositAsync(HostCluster hosts, long amount)
    {
        await hosts.ReadyAsync();
        return await hosts[1].GetRequiredService<RaftStream<Deposit>>().ProposeAsync(new Deposit(amount));
    }

    private HostCluster NewHosts(int nodes = 3) => new(
        nodes,
        host =>
        {
            host.Configuration["Raft:BackupPath"] = Path.Combine(host.Configuration["Raft:DataPath"]!, "..", "backups");
            host.Configuration["Raft:RestoreUntil"] = _until;
            host.Configuration["Raft:AcceptLossUntil"] = _acceptLossUntil;
            host.Services.AddRaftStream<Deposit>("main").AddHealthChecks();
        },
        akka => akka.WithRaftStream<Account>("main"))
    {
        Timeouts = InProcessCluster.QuickElections,
    };

    private sealed class LinuxFactAttribute : FactAttribute
    {
        public LinuxFactAttribute() => Skip = OperatingSystem.IsLinux() ? null : "needs the named pipes of Linux";
    }
}
