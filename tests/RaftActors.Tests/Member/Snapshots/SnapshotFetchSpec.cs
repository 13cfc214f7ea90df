using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.TestKit;
using RaftActors.Configuration;
using RaftActors.Features.Messaging;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>The snapshot actor copies a snapshot from another member, in virtual time. The test actor is its node.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotFetchSpec : Akka.TestKit.Xunit2.TestKit
{
    private static readonly NodeId Source = new(2);
    private static readonly LogIndex Index = new(7);
    private static readonly Member[] Members = [new(new NodeId(1), MemberKind.Voter, "me:1"), new(Source, MemberKind.Voter, "peer:1")];
    private static readonly StreamSettings Settings = new RaftSettings(RaftSettings.Reference()).StreamDefaults;
    private static readonly Config VirtualTime = """
        akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit"
        akka.loglevel = OFF
        akka.test.single-expect-default = 30s
        """;

    private readonly ConcurrentDictionary<long, object> _stored = [];
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly IActorRef _actor;
    private volatile Task _disk = Task.CompletedTask;

    public SnapshotFetchSpec()
        : base(VirtualTime.WithFallback(RaftSettings.Reference()))
    {
        StreamDefinition definition = new() { Id = default, NodeId = Members[0].Id, Members = [.. Members], StateMachine = () => null! };
        SnapshotStorage storage = new(ActorRefs.Nobody, "a", Settings.SnapshotTimeout, (_, request, _) => AnswerAsync(request));
        Props props = SnapshotActor.Props(new StreamContext(definition, Settings), new(Sys.Scheduler, calendar: true), new(storage));
        _actor = ActorOfAsTestActorRef<UntypedActor>(props.WithDispatcher(CallingThreadDispatcher.Id), TestActor);
        _actor.Tell(new FetchSnapshot(Source, new SnapshotInfo(new EntryId(new Term(1), Index), new StreamMembership([.. Members]))));
        ExpectRequest(0);
    }

    [Fact]
    public void Copy_must_take_only_the_block_that_it_asked_for_and_be_served_in_turn()
    {
        Receive(Block(0) with { Data = "x"u8.ToArray() }, new NodeId(3));
        Receive(Block(1));
        Advance(Settings.SnapshotRetryInterval);
        ExpectRequest(0);
        Receive(Block(0));
        ExpectRequest(1);
        Receive(Block(0));
        Receive(Block(1));
        ExpectMsg(new SnapshotFetched(Index, 2, null));

        Receive(new StateBlockWanted(Index, 1));
        StateBlock served = Assert.IsType<StateBlock>(ExpectMsg<SendBlockMessage>().Message);
        Assert.Equal("b"u8, served.Data.Span);
        Assert.Equal(Block(1) with { Data = served.Data }, served);
        Receive(new StateBlockWanted(Index, 2));
        Assert.IsType<StateRefused>(ExpectMsg<SendBlockMessage>().Message);
    }

    [Fact]
    public void Copy_must_ask_ahead_take_blocks_in_any_order_and_ask_again_for_a_lost_one()
    {
        static StateBlock OfFour(int number) => new(Index, number, 4, Crc32C.Compute("abcd"u8), new[] { "abcd"u8[number] });
        Receive(OfFour(0));
        ExpectRequest(1);
        ExpectRequest(2);
        Receive(OfFour(2));
        Receive(OfFour(1));
        ExpectRequest(3);

        // The request is repeated once the blocks before it are stored, which happens on the thread pool.
        AwaitCondition(
            () =>
            {
                Advance(TimeSpan.FromMilliseconds(100));
                return HasMessages;
            },
            TimeSpan.FromSeconds(30),
            TimeSpan.FromMilliseconds(1));
        ExpectRequest(3);
        Receive(OfFour(3));

        ExpectMsg(new SnapshotFetched(Index, 4, null));
    }

    [Fact]
    public void Copy_must_ask_again_for_all_blocks_that_a_broken_connection_has_lost()
    {
        Receive(Block(0) with { Blocks = 4 });
        ExpectRequest(1);
        ExpectRequest(2);

        Advance(Settings.SnapshotRetryInterval);

        ExpectRequest(1);
        ExpectRequest(2);
    }

    [Fact]
    public void Copy_over_a_slow_link_must_ask_for_one_block_at_a_time()
    {
        Advance(Settings.ElectionTimeoutMin / 2);
        Receive(Block(0) with { Blocks = 4 });
        ExpectRequest(1);

        Advance(Settings.SnapshotRetryInterval);

        ExpectRequest(1);
    }

    [Fact]
    public void Copy_with_a_wrong_checksum_must_not_become_a_snapshot()
    {
        Receive(Block(0) with { Blocks = 1 });

        ExpectFailure("wrong checksum");
        Assert.Empty(_stored.Values.OfType<RaftActors.Persistence.StoredSnapshotHeader>());
    }

    [Fact]
    public void Copy_must_end_when_no_block_arrives_within_the_snapshot_timeout()
    {
        Advance(Settings.SnapshotTimeout + Settings.SnapshotRetryInterval);

        ExpectFailure("makes no progress");
    }

    [Fact]
    public void Copy_must_end_when_the_store_fails()
    {
        _disk = Task.FromException(new IOException("disk full"));
        Receive(Block(0));

        ExpectFailure("could not be stored: disk full");
    }

    [Fact]
    public async Task Cancelled_copy_must_be_answered_only_when_its_write_has_ended()
    {
        TaskCompletionSource written = new();
        _disk = written.Task;
        Receive(Block(0));
        await _asked.Task;
        _actor.Tell(new CancelFetch());
        Assert.False(HasMessages);

        written.SetResult();

        ExpectFailure("interrupted");
    }

    [Fact]
    public void Copy_must_be_answered_when_its_actor_ends()
    {
        Sys.Stop(_actor);

        ExpectFailure("interrupted");
    }

    private static StateBlock Block(int number) => new(Index, number, 2, Crc32C.Compute("ab"u8), new[] { "ab"u8[number] });

    private void Receive(ReplicaMessage message, NodeId? from = null) => _actor.Tell(new BlockMessageReceived(from ?? Source, message));

    private void Advance(TimeSpan time) => ((TestScheduler)Sys.Scheduler).Advance(time);

    private void ExpectRequest(int block) => ExpectMsg(new SendBlockMessage(Source, new StateBlockWanted(Index, block)));

    private void ExpectFailure(string words) => Assert.Contains(words, ExpectMsg<SnapshotFetched>().Failure, StringComparison.Ordinal);

    private async Task<object> AnswerAsync(object request)
    {
        _asked.TrySetResult();
        await _disk.ConfigureAwait(false);
        if (request is SaveSnapshot save)
        {
            _stored[save.Metadata.SequenceNr] = save.Snapshot;
        }

        return request is LoadSnapshot load && _stored.TryGetValue(load.ToSequenceNr, out object? found)
            ? new LoadSnapshotResult(new(new SnapshotMetadata("a", load.ToSequenceNr, DateTime.UnixEpoch), found), load.ToSequenceNr)
            : Akka.Done.Instance;
    }
}
