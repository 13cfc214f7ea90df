using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Health;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Crashes;

/// <summary>Calls to a state machine in which the process dies. By default, the commands with 66 and 77 points do that.</summary>
[Collection(VirtualTime.Name)]
public sealed class DeadlyCallSpec : IAsyncLifetime
{
    private MortalHosts _nodes = null!;
    private string _stream = "tally";

    // The node that the tool is given.
    private int _asked = 1;

    [Fact]
    public async Task Deadly_commands_in_a_row_must_be_skipped_although_one_node_dies_later_than_the_others()
    {
        await StartAsync();
        _nodes.Neglected = 3;
        Propose(2, 66, 66, 4, 77, 8);
        long first = await HeldEntryAsync(1, 2);
        Assert.Equal([3, 3, 1], _nodes.Deaths);
        Assert.Contains("member 3 does not answer", (await RunSkipAsync(first)).Output);

        _nodes.Neglected = null;
        _nodes.Kill(1);
        Assert.Equal(first, await HeldEntryAsync());
        Assert.Equal([3, 3, 3], _nodes.Deaths);
        await SkipAsync(first, "--all", "--confirm", $"skip 2 entries from {first} to {first + 1}");

        await _nodes.UntilAsync(_stream, status => HeldEntry(status) == first + 3);
        await SkipAsync(first + 3);
        await MustHaveAsync(15);
        Assert.All(_nodes.Deaths, deaths => Assert.InRange(deaths, 5, 6));
    }

    [Fact]
    public async Task Deadly_timer_of_a_tenant_in_SQLite_must_leave_the_nodes_ready_and_be_skipped()
    {
        (_nodes, _stream) = (new(_ => { }, services => services.AddRaftCatalog<DiskTally, Score>("games")), "games/a");
        await _nodes.Hosts.StartAllAsync();
        CatalogStream<Score> tenant = await Games(1).CreateAsync("a");
        await tenant.ProposeAsync(new Score(1));
        await tenant.ProposeAsync(new Score(66, ByTimer: true));

        long entry = await HeldEntryAsync();
        await (await Games(1).CreateAsync("b")).ProposeAsync(new Score(1));
        await Poll.UntilAsync(
            () => RaftHealth.IsReadyAsync(_nodes.Hosts.System(1), null!, default),
            ready => ready.Status == HealthStatus.Degraded && ready.Description!.Contains($"entry {entry}", StringComparison.Ordinal));

        await SkipAsync(entry);
        await MustHaveAsync(1);
        Assert.Equal([3, 3, 3], _nodes.Deaths);
    }

    [Fact]
    public async Task Deadly_command_of_a_tenant_must_spare_the_node_without_a_replica_and_be_skipped_through_another()
    {
        _stream = "games/a";
        _nodes = new(_ => { }, services => services.AddRaftCatalog<Tally, Score>("games", options => options.Replicas = 2));
        await _nodes.Hosts.StartAllAsync();
        await (await Games(1).CreateAsync("a")).ProposeAsync(new Score(1));
        int spared = Assert.Single(_nodes.Hosts.Founders, node => _nodes.Member(node, _stream) is null);
        int[] holders = [.. _nodes.Hosts.Founders.Except([spared])];
        CatalogStream<Score> tenant = await Games(spared).CreateAsync("a");

        _ = tenant.ProposeAsync(new Score(66));
        long entry = await HeldEntryAsync(holders);

        _asked = spared;
        Assert.Contains("name a node that has one of its replicas", (await RunSkipAsync(entry)).Output);
        _asked = holders[0];
        await SkipAsync(entry);
        await _nodes.UntilAsync(_stream, status => status.IsReady, holders);
        Assert.Equal(1, await tenant.QueryAsync(new Standing()));
        Assert.Equal(_nodes.Hosts.Founders.Select(node => node == spared ? 0 : 3), _nodes.Deaths);
    }

    [Fact]
    public async Task Byte_state_machine_that_enumerates_ahead_must_be_held_at_the_exact_entry()
    {
        _nodes = new(akka => akka.WithRaftStream<ByteTally>(_stream));
        RaftStream leader = await LeaderAsync(status => status.IsReady);
        Array.ForEach<byte>([1, 2, 66, 4, 8], points => _ = leader.ProposeAsync(new[] { points }));

        await SkipAsync(await HeldEntryAsync());

        await _nodes.UntilAsync(_stream, status => status is { IsReady: true, StateHash: 15 });
        Assert.Equal([3, 3, 3], _nodes.Deaths);
    }

    [Fact]
    public async Task Held_command_must_be_tried_again_by_a_graceful_restart_a_restart_of_the_stream_and_another_build()
    {
        await StartAsync();
        Propose(66);
        await HeldEntryAsync();
        await _nodes.RestartAsync(1);
        await HeldEntryAsync();
        Assert.Equal([4, 3, 3], _nodes.Deaths);

        _nodes.Kills = (_, _) => false;
        await _nodes.RestartAsync(1);
        StreamDefinition definition = _nodes.Member(2, _stream)!.Definition;
        await RaftStreams.Get(_nodes.Hosts.System(2)).StopStreamAsync(definition.Id);
        await RaftStreams.Get(_nodes.Hosts.System(2)).StartStreamAsync(definition);
        _nodes.Version = 2;
        _nodes.Kill(3);

        await MustHaveAsync(67);
    }

    [Theory]
    [InlineData("1", 5)]
    [InlineData("2", 2)]
    public async Task Kills_from_outside_in_a_replay_or_twice_in_a_new_command_must_hold_nothing(string call, int kills)
    {
        await StartAsync();
        _nodes.Kills = (node, current) => node == 3 && current == call && _nodes.Deaths[2] < kills;
        if (call == "1")
        {
            _nodes.Kill(3);
        }

        await Stream(1).WriteAsync<Score, object?>(new Score(2));

        await _nodes.UntilAsync(_stream, _ => _nodes.Deaths[2] == kills);
        await MustHaveAsync(3);
    }

    [Fact]
    public async Task Acknowledged_command_that_kills_a_later_build_must_be_held_but_never_skipped()
    {
        await StartAsync();
        (_nodes.Version, _nodes.Kills) = (2, (_, call) => call == "1");
        await _nodes.Hosts.StopAllAsync();
        long entry = await HeldEntryAsync();
        Assert.Equal([3, 3, 3], _nodes.Deaths);

        Assert.Contains("applied before", (await RunSkipAsync(entry)).Output);

        (_nodes.Version, _nodes.Kills) = (1, (_, _) => false);
        await _nodes.Hosts.StopAllAsync();
        await MustHaveAsync(1);
    }

    [Fact]
    public async Task Preview_that_has_killed_a_leader_must_not_try_entries_there_again()
    {
        await StartAsync("raft-actors.stream-defaults.stop-on-exception = on");
        long entry = (await _nodes.Member(1, _stream)!.GetStatusAsync()).LastEntry.Index.Value + 1;
        Propose(long.MaxValue, 66);

        await Poll.UntilAsync(
            async () =>
            {
                await LeaderAsync(status => status.Health == StreamHealth.Failed);
                return (await RunSkipAsync(entry, "--all", "--timeout", "5")).Output;
            },
            preview => preview.Contains("could kill the process", StringComparison.Ordinal));

        Assert.Equal(1, _nodes.Deaths.Max());
    }

    [Fact]
    public async Task Deadly_migration_must_fail_like_one_that_throws()
    {
        await StartAsync();
        (_nodes.Version, _nodes.Kills) = (2, (_, call) => call == "version 2");
        await _nodes.Hosts.StopAllAsync();

        await _nodes.UntilAsync(_stream, _ => _nodes.Hosts.HasLogged("died repeatedly while running OnVersionRaised for version 2"));

        await MustHaveAsync(1);
        Assert.Equal(3, _nodes.Deaths.Max());
    }

    [Fact]
    public async Task Deadly_save_must_only_stop_the_snapshots()
    {
        await StartAsync("raft-actors.stream-defaults.state-check-interval = 0s");
        _nodes.Kills = (_, call) => call == nameof(Tally.Save);
        SnapshotAnswer? answer = null;
        for (int attempt = 0; attempt < 4; attempt++)
        {
            answer = await _nodes.Member(3, _stream)!.TakeSnapshotAsync();
            await MustHaveAsync(1);
        }

        Assert.Contains("died repeatedly while saving a snapshot", Assert.IsType<SnapshotFailed>(answer).Reason);
        Assert.Equal([0, 0, 3], _nodes.Deaths);
    }

    [Fact]
    public async Task Deadly_load_must_let_the_host_start_and_the_member_be_rebuilt()
    {
        await StartAsync();
        Assert.IsType<SnapshotCompleted>(await _nodes.Member(3, _stream)!.TakeSnapshotAsync());
        _nodes.Kills = (_, call) => call == nameof(Tally.Load);
        await _nodes.RestartAsync(3);
        StreamStatus[] held = await _nodes.UntilAsync(_stream, s => s is { Health: StreamHealth.Failed, Leader.IsNone: false }, 3);
        Assert.Contains("died repeatedly while loading the snapshot", held[0].FailureReason);
        Assert.Equal([0, 0, 10], _nodes.Deaths);

        _nodes.Kills = (_, _) => false;
        Assert.Equal(RepairOutcome.Done, (await _nodes.Member(3, _stream)!.RebuildAsync()).Outcome);
        await MustHaveAsync(1);
    }

    [Fact]
    public async Task Query_must_survive_the_loss_of_one_member_and_not_reach_a_third()
    {
        await StartAsync();
        IServiceProvider outside = await _nodes.Hosts.StartHostAsync(_nodes.Hosts.NewOutsider(), null, (akka, _) =>
            akka.WithRemoting("127.0.0.1", _nodes.Hosts.NewPort())
                .WithRaftClient<Score>(_stream, options => options.Members = [.. _nodes.Hosts.Founders.Select(_nodes.Hosts.Address)]));
        IActorRef client = outside.GetRequiredService<ActorRegistry>().Get<Score>();
        _nodes.Kills = (_, call) => call == "deadly" || (call == "unlucky" && _nodes.Deaths.Sum() == 0);

        Assert.Equal(1, await client.QueryAsync(new Standing("unlucky")));
        await MustHaveAsync(1);
        QueryFailedException failure = await Assert.ThrowsAsync<QueryFailedException>(
            () => client.QueryAsync(new Standing("deadly"), timeout: null, ReadConsistency.Stale));

        Assert.Contains("may have killed their processes", failure.Message);
        Assert.Single(_nodes.Alive);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    private static long? HeldEntry(StreamStatus status) =>
        Regex.Match(status.FailureReason ?? "", @"died repeatedly while applying entry (\d+)") is { Success: true } match
            ? long.Parse(match.Groups[1].Value, provider: null)
            : null;

    private RaftStream<Score> Stream(int node) => _nodes.Member(node, _stream)!.Typed<Score>(_nodes.Hosts.System(node));

    private RaftCatalog<Score> Games(int node) => _nodes.Hosts[node].GetRequiredService<RaftCatalog<Score>>();

    private void Propose(params long[] commands) => Array.ForEach(commands, points => _ = Stream(1).ProposeAsync(new Score(points)));

    /// <summary>The stream has one point, and the members have recorded that they have applied it.</summary>
    private async Task StartAsync(string settings = "")
    {
        _nodes = new(akka => akka.WithRaftStream<Tally>(_stream), settings: settings);
        await _nodes.UntilAsync(_stream, status => status is { IsReady: true, EffectiveVersion: 1 });
        await Stream(1).ProposeAsync(new Score(1));
        await Task.Delay(TimeSpan.FromSeconds(2));
    }

    private async Task<RaftStream> LeaderAsync(Func<StreamStatus, bool> condition) => _nodes.Member(
        (int)(await _nodes.UntilAsync(_stream, status => condition(status) && !status.Leader.IsNone))[0].Leader.Value, _stream)!;

    private async Task<long> HeldEntryAsync(params int[] nodes)
    {
        StreamStatus[] all = await _nodes.UntilAsync(_stream, status => HeldEntry(status) is not null && !status.Leader.IsNone, nodes);
        return Assert.Single(all.Select(HeldEntry).Distinct())!.Value;
    }

    private Task<(int Code, string Output)> RunSkipAsync(long entry, params string[] options) => _nodes.Hosts.RunToolAsync(
    [
        "skip", "--node", _nodes.Hosts.Address(_asked), "--stream", _stream, "--index", $"{entry}",
        .. options is [] ? ["--confirm", $"skip entry {entry}"] : options,
    ]);

    private async Task SkipAsync(long entry, params string[] options)
    {
        (int code, string output) = await RunSkipAsync(entry, options);
        Assert.True(code == 0, output);
    }

    private async Task MustHaveAsync(long points)
    {
        await _nodes.UntilAsync(_stream, status => status.IsReady);
        foreach (int node in _nodes.Hosts.Founders)
        {
            Assert.Equal(points, await Stream(node).QueryAsync(new Standing()));
        }
    }
}
