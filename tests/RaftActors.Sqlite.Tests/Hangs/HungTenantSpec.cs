using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Services;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Hangs;

/// <summary>Handlers that never return, in hosts with real threads, files and time.</summary>
[Trait("Tier", "Extended")]
public sealed class HungTenantSpec : IAsyncLifetime, IDisposable
{
    private readonly Trap _trap = new();
    private HostCluster _hosts = null!;

    private RaftCatalog<ITillCommand> Tills => _hosts[1].GetRequiredService<RaftCatalog<ITillCommand>>();

    [Fact]
    public async Task Tool_must_skip_equal_commands_that_hang_in_SQLite_again_after_a_restart()
    {
        await StartAsync<DiskTill>(4);
        CatalogStream<ITillCommand> till = await Tills.CreateAsync("a");
        await till.ProposeAsync(new Pay(1));
        int holder = (int)till.Nodes[0].Value;
        RaftStream<ITillCommand> member = Member(holder, till.Id);
        Task[] open = [member.ProposeAsync(new Pay(-100)), member.ProposeAsync(new Pay(-100))];
        await Poll.UntilAsync(() => _trap.Caught == 3 && _hosts.HasLogged("(Pay) has not returned"));

        await _hosts.StopAllAsync();
        await _hosts.StartAllAsync();
        await Poll.UntilAsync(() => _trap.Caught == 6);

        string entry = await HungEntryAsync(RaftStreams.Get(_hosts.System(holder)).GetStream(till.Id));
        string[] node = [_hosts.Address(holder), "--system", _hosts.System(1).Name, "--timeout", "30"];
        Assert.Contains($"entry {entry} (Pay)", (await Tool.RunAsync(["status", "--nodes", .. node])).Output);
        string[] skip = ["skip", "--stream", "tills/a", "--index", entry, "--all", "--node", .. node];
        ProcessResult preview = await Tool.RunAsync(skip);
        preview.MustBe(1, "--confirm \"skip 2 entries");
        (await Tool.RunAsync([.. skip, "--confirm", Regex.Match($"{preview}", @"skip 2 entries from \d+ to \d+").Value])).MustBe(0);

        await MustServeAsync();
        Assert.All(open, write => Assert.True(write.IsFaulted));
    }

    [Fact]
    public async Task Timer_that_hangs_in_memory_must_be_skipped_and_not_fire_again()
    {
        await StartAsync<MemoryTill>(3);
        CatalogStream<ITillCommand> till = await Tills.CreateAsync("a");
        await till.ProposeAsync(new Pay(1));
        await till.ProposeAsync(new Pay(-100, ByTimer: true));

        LogIndex entry = new(long.Parse(await HungEntryAsync(till.Local!.Stream), provider: null));
        RepairAnswer[] answers = await Task.WhenAll(
            _hosts.Running.Select(node => RaftStreams.Get(_hosts.System(node)).GetStream(till.Id).SkipEntryAsync(entry, confirm: true)));

        Assert.Contains("timer 'pay'", Assert.Single(answers, answer => answer.Outcome == RepairOutcome.Done).Entry);
        await MustServeAsync();
    }

    [Fact]
    public async Task Replay_after_a_hung_command_must_not_serve_a_state_that_a_static_field_has_changed()
    {
        await StartAsync<DeduplicatingTill>(1);
        CatalogStream<ITillCommand> till = await Tills.CreateAsync("a");
        await till.ProposeAsync(new Pay(1));
        _ = till.ProposeAsync(new Pay(-100));
        RaftStream member = till.Local!.Stream;

        await member.SkipEntryAsync(new(long.Parse(await HungEntryAsync(member), provider: null)), confirm: true);

        StreamStatus status = await member.UntilAsync(s => s.FailureReason?.Contains("has not led to", StringComparison.Ordinal) == true);
        Assert.Contains("Commands change DeduplicatingTill.Seen", status.FailureReason);
    }

    [Fact]
    public async Task Sixty_hung_tenants_must_stop_nothing_else_and_be_deleted()
    {
        await StartAsync<MemoryTill>(4);
        CatalogStream<ITillCommand> healthy = await Tills.CreateAsync("healthy");
        CatalogStream<ITillCommand>[] hung = await Task.WhenAll(Enumerable.Range(0, 60).Select(n => Tills.CreateAsync($"t{n}")));
        Array.ForEach(hung[..40], till => _ = till.ProposeAsync(new Pay(-1)));
        Array.ForEach(hung[40..], till => _ = till.QueryAsync(new Takings(Hangs: true)));
        await Poll.UntilAsync(() => _trap.Caught >= (40 * 3) + 20);

        await healthy.ProposeAsync(new Pay(1));
        await (await Tills.CreateAsync("new")).ProposeAsync(new Pay(1));
        await _hosts.System(1).GetRaftStream<IShopCommand>("shop").WriteAsync<IShopCommand, object?>(new Sell(1));
        RaftStreams streams = RaftStreams.Get(_hosts.System(1));
        Assert.True((await streams.GetStatusAsync()).Count > 30);
        await Poll.UntilAsync(() => streams.FinalizeDeploymentAsync(), answer => answer.Outcome == RepairOutcome.Done);

        await Task.WhenAll(hung.Select(till => Tills.DeleteAsync(till.Name)));
        await Poll.UntilAsync(() => _hosts.Running.All(node => RaftStreams.Get(_hosts.System(node)).Streams.Count <= 4));
    }

    [Fact]
    public async Task Tenants_that_hang_in_their_creation_migration_or_shutdown_must_be_deleted_with_their_folders()
    {
        await StartAsync<DiskTill>(1);
        await Tills.CreateAsync("a");
        using CancellationTokenSource creating = new();
        await CatchAsync(nameof(DiskTill), () => Tills.CreateAsync("b", creating.Token));
        await CatchAsync(nameof(DiskTill.OnVersionRaised), () => Tills.CreateAsync("c", creating.Token));
        await CatchAsync(nameof(DiskTill.OnShutdown), () => Tills.DeleteAsync("a"));

        // A call that still waits would create its tenant again.
        await creating.CancelAsync();
        await Task.WhenAll(Tills.DeleteAsync("b"), Tills.DeleteAsync("c"));

        await Poll.UntilAsync(() => RaftStreams.Get(_hosts.System(1)).Streams.Count == 2
            && Directory.GetDirectories(Path.Combine(_hosts.DataOf(1), "state")).Length == 1);
    }

    [Fact]
    public async Task Tenant_that_hangs_while_it_moves_must_be_deleted_without_waiting_for_the_move()
    {
        await StartAsync<MemoryTill>(4);
        CatalogStream<ITillCommand> till = await Tills.CreateAsync("a");
        await till.ProposeAsync(new Pay(1));
        RaftStream leader = till.Nodes.Select(node => Member((int)node.Value, till.Id).Stream).Single(m => m.LeadingTerm != Term.Zero);
        NodeId drained = till.Nodes.First(node => node != leader.NodeId);
        _ = till.ProposeAsync(new Pay(-1));
        await Poll.UntilAsync(() => _trap.Caught > 0);
        await RaftStreams.Get(_hosts.System(1)).Environment.Catalogs.Named("tills")!.BeginDrain(drained);
        await leader.UntilAsync(status => status.Membership.Find(drained) is null);

        // The leader confirms the move with a read, which would wait for the whole client timeout of 30 s.
        Assert.True(await Tills.DeleteAsync("a").WaitAsync(TimeSpan.FromSeconds(20)));
    }

    [Fact]
    public async Task Host_must_stop_while_a_snapshot_is_saved_for_ever_and_start_while_one_is_loaded_for_ever()
    {
        await StartAsync<MemoryTill>(1);
        CatalogStream<ITillCommand> till = await Tills.CreateAsync("a");
        await till.ProposeAsync(new Pay(1));
        Assert.IsType<SnapshotCompleted>(await till.Local!.Stream.TakeSnapshotAsync());
        await till.ProposeAsync(new Pay(1));
        await CatchAsync(nameof(MemoryTill.Save), () => till.Local.Stream.TakeSnapshotAsync());

        Task terminated = _hosts.System(1).WhenTerminated;
        await _hosts.StopAllAsync();
        await Poll.UntilAsync(() => terminated.IsCompleted);
        _trap.At = nameof(MemoryTill.Load);
        await _hosts.StartAllAsync();

        await (await Tills.CreateAsync("new")).ProposeAsync(new Pay(1));
        Assert.Contains("loading a snapshot", (await RaftStreams.Get(_hosts.System(1)).GetStream(till.Id).GetStatusAsync()).HealthReason);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    public void Dispose() => _trap.Dispose();

    private static async Task<string> HungEntryAsync(RaftStream member)
    {
        StreamStatus status = await member.UntilAsync(s => s.HealthReason?.Contains("(Pay)", StringComparison.Ordinal) == true);
        return Regex.Match(status.HealthReason!, @"entry (\d+) \(Pay\)").Groups[1].Value;
    }

    private RaftStream<ITillCommand> Member(int node, StreamId id) =>
        RaftStreams.Get(_hosts.System(node)).GetStream(id).Typed<ITillCommand>(_hosts.System(node));

    private async Task CatchAsync(string callback, Func<Task> start)
    {
        int before = _trap.Caught;
        _trap.At = callback;
        _ = start();
        await Poll.UntilAsync(() => _trap.Caught > before);
        _trap.At = null;
    }

    /// <summary>Both before and after the abandoned calls have returned.</summary>
    private async Task MustServeAsync()
    {
        CatalogStream<ITillCommand> till = await Tills.GetAsync("a");
        await till.ProposeAsync(new Pay(2));
        _trap.Dispose();
        await Poll.UntilAsync(() => _trap.Caught == 0);
        await till.ProposeAsync(new Pay(4));
        foreach (NodeId node in till.Nodes)
        {
            RaftStream<ITillCommand> member = Member((int)node.Value, till.Id);
            await member.Stream.UntilAsync(status => status.IsReady);
            Assert.Equal(7, await member.QueryAsync(new Takings()));
        }
    }

    private async Task StartAsync<TTill>(int nodes)
        where TTill : class, IStateMachine<ITillCommand>
    {
        _hosts = new HostCluster(
            nodes,
            builder => builder.Services.AddSingleton(_trap).AddSingleton(new ShopBuild()).AddRaftCatalog<TTill, ITillCommand>("tills"),
            akka => akka.WithRaftStream<Shop>("shop"))
        {
            Timeouts = "raft-actors.stream-defaults.client-timeout = 30s",
        };
        await _hosts.StartAllAsync();
        await _hosts.System(1).GetRaftStream("shop").UntilAsync(status => status is { IsReady: true, EffectiveVersion: 1 });
    }
}
