using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Crashes;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Membership;

/// <summary>
/// Membership changes in a declared stream that has stopped or hangs at an entry. The skip needs an answer from node 3, which is gone, and
/// node 4 cannot catch up before the skip.
/// </summary>
[Collection(VirtualTime.Name)]
public sealed class HaltedStreamSpec : IAsyncLifetime
{
    private const string Name = "tally";
    private const int MaxUnapplied = 8;

    private readonly TaskCompletionSource _ended = new();
    private VirtualHosts _hosts = null!;
    private LogIndex _entry;
    private long _sum;

    private string Replace => $"nodes replace --id 3 --with 4 --address {_hosts.Address(4)}";

    [Theory]
    [InlineData("throws", "disk", "stopped")]
    [InlineData("throws", "disk", "emptied")]
    [InlineData("hangs", "disk", "cut off")]
    [InlineData("hangs", "memory", "stopped")]
    public async Task A_replacement_must_make_way_for_the_skip_and_then_complete(string command, string state, string oldNode)
    {
        await StartAsync(command, state);
        await HaltAsync(command);
        await LoseThirdAsync(oldNode);

        Task<(int Code, string Output)> replacement = _hosts.ToolAsync(Replace);
        await SkipAsync();

        Expect(await replacement, 0);
        await MustServeAsync(1, 2, 4);
    }

    [Fact]
    public async Task A_repeated_replacement_must_give_the_vote_and_group_of_a_member_that_has_left()
    {
        await StartAsync();
        Expect(await _hosts.ToolAsync("members change --all-streams --id 3 --group 7"), 0);
        await HaltAsync();
        await LoseThirdAsync();
        Expect(await _hosts.ToolAsync($"{Replace} --timeout 20"), 1, "node 4 catches up after 'raftactors skip'");
        await SkipAsync();
        Assert.Equal([new NodeId(4)], (await StatusAsync(1)).Membership.Learners.ToArray());

        Expect(await _hosts.ToolAsync(Replace), 0);

        await MustServeAsync(1, 2, 4);
        Assert.True((await StatusAsync(1)).Membership.Find(new NodeId(4)) is { Group: 7, Priority: 0 });
    }

    [Fact]
    public async Task A_repeated_replacement_of_a_learner_must_give_no_vote()
    {
        await StartAsync();
        Expect(await _hosts.ToolAsync("members change --all-streams --id 3 --kind learner"), 0);
        await HaltAsync();
        await LoseThirdAsync();
        Expect(await _hosts.ToolAsync(Replace), 0);
        await SkipAsync();

        Expect(await _hosts.ToolAsync(Replace), 0);

        await MustServeAsync(1, 2);
    }

    [Fact]
    public async Task A_member_that_answers_must_stay_until_its_successor_votes()
    {
        await StartAsync();
        await HaltAsync();

        Expect(await _hosts.ToolAsync($"{Replace} --timeout 20"), 1, "raftactors skip");

        Assert.True((await StatusAsync(1)).Membership.IsVoter(new NodeId(3)));
    }

    [Fact]
    public async Task A_dead_member_must_be_drained_while_another_is_being_added()
    {
        await StartAsync();
        await HaltAsync();
        await LoseThirdAsync();
        Task<(int Code, string Output)> adding = _hosts.ToolAsync($"members add --all-streams --id 4 --address {_hosts.Address(4)}");
        await Poll.UntilAsync(() => StatusAsync(1), status => status.Membership.Learners.Length == 1);

        Expect(await _hosts.ToolAsync("nodes drain --id 3"), 0);

        await SkipAsync();
        Expect(await adding, 0);
        await MustServeAsync(1, 2, 4);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Members_whose_backlog_is_full_must_remove_a_dead_follower_or_leader(int leader)
    {
        await StartAsync("hangs", "memory", leader);
        await HaltAsync("hangs");
        await LoseThirdAsync();

        Expect(await _hosts.ToolAsync("members remove --all-streams --id 3"), 0);

        await SkipAsync();
        await MustServeAsync(1, 2);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _ended.SetResult();
        await _hosts.DisposeAsync();
    }

    private RaftStream<Score> StreamOf(int node) => _hosts.System(node).GetRaftStream<Score>(Name);

    private Task<StreamStatus> StatusAsync(int node) => StreamOf(node).Stream.GetStatusAsync();

    /// <summary>Starts the three founders with compacted logs, and node 4 with <c>Join</c>.</summary>
    private async Task StartAsync(string command = "throws", string state = "disk", int leader = 1)
    {
        _hosts = new VirtualHosts(
            3,
            host => host.Services.AddSingleton(new Hazard(call => Pass(call == "66" ? command : null))),
            akka => _ = state == "disk" ? akka.WithRaftStream<DiskTally>(Name) : akka.WithRaftStream<Crashes.Tally>(Name))
        {
            Timeouts = HostCluster.ProductDefaults,
            Settings = "raft-actors.stream-defaults { stop-on-exception = on, snapshot-every-entries = 5, snapshot-reserved-entries = 0, "
                + $"max-unapplied-entries = {MaxUnapplied}, heal-empty-disks = off }}",
        };
        await _hosts.StartAllAsync();
        await _hosts.StartAsync(4, join: true);
        await Poll.UntilAsync(() => StatusAsync(1), status => status.IsReady);
        Expect(await _hosts.ToolAsync($"transfer --stream {Name} --to {leader}"), 0);
        for (; _sum < 10; _sum++)
        {
            await StreamOf(1).ProposeAsync(new Score(1));
        }

        await WaitAsync(2);
    }

    private void Pass(string? fault)
    {
        if (fault == "throws")
        {
            throw new InvalidOperationException("a bad command");
        }

        if (fault == "hangs")
        {
            _ended.Task.Wait();
        }
    }

    /// <summary>Behind a command that hangs, commands without points fill the backlog of every member.</summary>
    private async Task HaltAsync(string command = "throws")
    {
        _entry = (await StatusAsync(1)).LastEntry.Index.Next;
        _ = StreamOf(1).ProposeAsync(new Score(66));
        for (int i = 0; command == "hangs" && i < MaxUnapplied; i++)
        {
            await WaitAsync(0.01);
            _ = StreamOf(1).ProposeAsync(new Score(0));
        }

        await Poll.UntilAsync(() => StatusAsync(1), status => status.Health is StreamHealth.Failed or StreamHealth.Stalled);
    }

    private async Task LoseThirdAsync(string how = "stopped")
    {
        _hosts.MachineOf(3).IsPartitioned = true;
        if (how != "cut off")
        {
            await _hosts.StopAsync(3);
        }

        if (how == "emptied")
        {
            _hosts.LoseDisk(3);
            await _hosts.StartAsync(3);
        }

        await Poll.UntilAsync(TrySkipAsync, answers => answers.Any(a => a.Reason.Contains("skipped: member 3", StringComparison.Ordinal)));
    }

    private Task<RepairAnswer[]> TrySkipAsync() =>
        Task.WhenAll(Enumerable.Range(1, 2).Select(node => StreamOf(node).Stream.SkipEntryAsync(_entry, confirm: true)));

    private Task<RepairAnswer[]> SkipAsync() =>
        Poll.UntilAsync(TrySkipAsync, answers => answers.Any(answer => answer.Outcome == RepairOutcome.Done));

    private async Task MustServeAsync(params int[] voters)
    {
        foreach (int node in voters)
        {
            await Poll.UntilAsync(() => StatusAsync(node), status => status.IsReady);
            await StreamOf(node).ProposeAsync(new Score(1));
            Assert.Equal(++_sum, await StreamOf(node).QueryAsync(new Standing()));
            Assert.Equal(voters, (await StatusAsync(node)).Membership.Voters.Select(id => (int)id.Value));
        }
    }
}
