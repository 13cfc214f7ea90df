using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Readers;

/// <summary>A command hangs on one member, while the others serve.</summary>
[Collection(VirtualTime.Name)]
public sealed class HungMemberSpec
{
    private const int LargeText = 70_000;

    private readonly ConcurrentDictionary<int, Behavior> _behaviors = new();
    private readonly Broker _broker = new();

    [Theory]
    [InlineData(40)]
    [InlineData(49)]
    public async Task Added_member_must_read_ahead_to_the_decision_to_skip_although_its_backlog_is_full(int commandsBefore)
    {
        await using VirtualHosts cluster =
            await StartAsync(1, "max-unapplied-entries = 20, max-append-bytes = 64KiB, apply-window-entries = 2", InProcessCluster.Steady);
        using Release release = new(this);
        RaftStream<Note> first = cluster.Notes(1);
        await first.WriteNotesAsync(commandsBefore, LargeText);
        LogIndex hung = (await first.Stream.GetStatusAsync()).LastEntry.Index.Next;
        for (int i = 0; i < 25; i++)
        {
            _ = first.ProposeAsync(new Note(i == 0 ? "hang" : new string('n', LargeText)));
            await Task.Delay(50);
        }

        await Task.Delay(TimeSpan.FromSeconds(7));
        Assert.Equal(RepairOutcome.Done, (await first.Stream.SkipEntryAsync(hung, confirm: true)).Outcome);
        await Task.Delay(TimeSpan.FromSeconds(40));
        await cluster.ElectAsync();
        await first.WriteNotesAsync(1);

        BehaviorOf(2).Delay = TimeSpan.FromMilliseconds(50);
        await cluster.StartAsync(2);
        _ = first.Stream.AddMemberAsync(new Member(new NodeId(2), MemberKind.Learner, cluster.Address(2)));
        await Task.Delay(TimeSpan.FromMinutes(2));

        StreamStatus added = await cluster.Notes(2).Stream.GetStatusAsync();
        Assert.True(added.AppliedIndex > hung, added.HealthReason);
    }

    [Fact]
    public async Task Followers_whose_commands_take_seconds_must_still_throttle_the_clients()
    {
        await using VirtualHosts cluster = await StartAsync(3, "max-unapplied-entries = 20", InProcessCluster.ProductDefaults);
        using Release release = new(this);
        int[] nodes = await cluster.LeaderOfNotesFirstAsync();
        Array.ForEach(nodes[1..], node => BehaviorOf(node).Delay = TimeSpan.FromSeconds(9));

        for (int i = 0; i < 300; i++)
        {
            _ = cluster.Notes(nodes[0]).ProposeAsync(new Note("n"));
            await Task.Delay(100);
        }

        StreamStatus slow = await cluster.Notes(nodes[1]).Stream.GetStatusAsync();
        Assert.InRange(slow.CommitIndex - slow.AppliedIndex, 1, 40);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Reader_must_move_to_a_healthy_voter_if_another_that_has_its_commands_hangs(int hanging)
    {
        await using VirtualHosts cluster = await StartAsync(
            3,
            "snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0, snapshot-reserved-for-readers = 1KiB",
            InProcessCluster.ProductDefaults,
            hasReader: true);
        using Release release = new(this);
        int[] nodes = await cluster.LeaderOfNotesFirstAsync();
        RaftStream<Note> leader = cluster.Notes(nodes[0]);
        _broker.IsAway = true;
        await leader.WriteNotesAsync(1);
        await Poll.UntilAsync(() => _broker.HasRefused);
        await leader.WriteNotesAsync(50);
        Assert.IsType<SnapshotCompleted>(await leader.Stream.TakeSnapshotAsync());
        await leader.WriteNotesAsync(1);
        BehaviorOf(nodes[hanging]).HangsAlways = true;
        await leader.WriteNotesAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(10));

        _broker.IsAway = false;
        await Task.Delay(TimeSpan.FromMinutes(1));

        Assert.Equal(Enumerable.Range(1, 53), _broker.Received.Distinct());
    }

    private Behavior BehaviorOf(int node) => _behaviors.GetOrAdd(node, _ => new());

    private async Task<VirtualHosts> StartAsync(int nodes, string settings, string timeouts, bool hasReader = false)
    {
        VirtualHosts cluster = new(
            nodes,
            builder =>
            {
                int node = int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
                builder.Services.AddSingleton(_broker).AddSingleton(BehaviorOf(node));
                if (hasReader)
                {
                    builder.Services.AddRaftReader<Publisher>("notes", "events");
                }
            },
            akka => akka.WithRaftStream<HangingNotes>("notes"))
        { Settings = $"raft-actors.stream-defaults {{ {settings} }}", Timeouts = timeouts };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        return cluster;
    }

    /// <summary>Lets all commands return before the cluster stops.</summary>
    private sealed class Release(HungMemberSpec spec) : IDisposable
    {
        public void Dispose()
        {
            foreach (Behavior behavior in spec._behaviors.Values)
            {
                behavior.Released.SetResult();
            }
        }
    }

    /// <summary>How the state machine of one node applies its commands.</summary>
    private sealed class Behavior
    {
        public TimeSpan Delay { get; set; }

        public bool HangsAlways { get; set; }

        public TaskCompletionSource Released { get; } = new();
    }

    private sealed class Broker
    {
        public bool IsAway { get; set; }

        public bool HasRefused { get; set; }

        public ConcurrentQueue<int> Received { get; } = new();
    }

    private sealed class HangingNotes(Behavior behavior) : IStateMachine<Note>, ITimedApply<Note>, ISnapshotOf<int>
    {
        private int _count;

        public void Apply(Note command, IApplyContext context)
        {
            behavior.Released.Task.Wait(command.Text == "hang" || behavior.HangsAlways ? Timeout.InfiniteTimeSpan : behavior.Delay);
            context.Emit(new Noted(++_count, command.Text));
        }

        public int Save() => _count;

        public void Load(int state) => _count = state;
    }

    private sealed class Publisher(Broker broker) : IRaftReader<Note>
    {
        public Task ReadAsync(AppliedCommand<Note> applied, LeaderContext leader, CancellationToken cancellationToken)
        {
            if (broker.IsAway)
            {
                broker.HasRefused = true;
                throw new IOException("The broker is away.");
            }

            broker.Received.Enqueue(applied.Noted().Number);
            return Task.CompletedTask;
        }
    }
}
