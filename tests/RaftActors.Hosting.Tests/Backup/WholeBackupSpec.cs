using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>The whole backups in a backup folder, also for state machines whose snapshots do not work.</summary>
[Collection(VirtualTime.Name)]
public sealed class WholeBackupSpec
{
    private static readonly string[] Hanging = ["hangs1", "hangs2", "hangs3", "hangs4", "hangs5"];
    private static readonly string[] Others = ["throws", "none", "works"];

    [Fact]
    public async Task Whole_backups_that_no_log_file_follows_must_give_a_moment_that_can_be_restored()
    {
        await using BackedUpBank bank = new(1) { IsOn = false };
        await bank.StartAsync();
        (long balance, string early) = await bank.DepositAsync(50);
        await bank.Hosts.StopAllAsync();
        bank.IsOn = true;
        await bank.StartAsync();
        await Poll.UntilAsync(() => Directory.Exists(bank.Folder) && bank.Files("*.backup.zst").Length > 0);

        (int Code, string Output) refusal = await bank.TryRestoreAsync("--until", early);

        Expect(refusal, 5, "The nearest time that can be restored is");
        string nearest = Regex.Match(refusal.Output, @"can be restored is (\S+Z)").Groups[1].Value;
        JsonNode period = (await bank.ListAsync())[^1];
        Assert.Equal($"restorable {nearest} {nearest}", $"{period["outcome"]} {period["from"]} {period["until"]}");
        await bank.RestoreAsync("--until", nearest);
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Snapshots_that_hang_or_throw_must_cost_no_stream_its_backups_and_show_in_health()
    {
        using TemporaryFolder folder = new();
        await using VirtualHosts hosts = new(1, host => host.Services.AddHealthChecks())
        {
            Settings = $$"""raft-actors.backup { directory = {{TestHocon.Quote(folder.File("backups"))}}, retention = 1h }""",
        };
        await hosts.StartAllAsync();
        foreach (string name in Hanging.Concat(Others))
        {
            await (await StartAsync(name)).ProposeAsync(new byte[] { 1 });
        }

        await WaitAsync(32 * 60);

        Assert.All(Others, name =>
            Assert.NotEmpty(Directory.GetFiles(folder.Path, $"{RaftStreamOptions.IdOf(name)}-*.zst", SearchOption.AllDirectories)));
        HealthReportEntry health = (await hosts.ReadinessAsync(1)).Entries["raft-ready"];
        Assert.Matches("whole backup of stream hangs. has failed, and is retried: the member has given nothing", health.Description);
        Assert.Equal(Hanging.Length + Others.Length, (await RestoreAsync()).Split("\"outcome\":\"done\"").Length - 1);

        Task<RaftStream> StartAsync(string name) => RaftStreams.Get(hosts.System(1)).StartStreamAsync(new StreamDefinition
        {
            Id = RaftStreamOptions.IdOf(name),
            Name = name,
            NodeId = new(1),
            Members = hosts.Members,
            StateMachine = () => new Machine(name),
        });

        async Task<string> RestoreAsync()
        {
            await hosts.StopAllAsync();
            hosts.LoseDisk(1);
            (int Code, string Output) run = await hosts.RestoreAsync(1, "--from", folder.File("backups"));
            Expect(run, 0);
            return run.Output;
        }
    }

    private sealed class Machine(string kind) : IStateMachine
    {
        public bool SupportsSnapshots => kind != "none";

        public void Apply(CommittedEntries entries)
        {
        }

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) => kind switch
        {
            "works" => destination.WriteAsync(new byte[1], cancellationToken).AsTask(),
            "throws" => throw new InvalidOperationException("The snapshot has a defect."),
            _ => new TaskCompletionSource().Task,
        };
    }
}
