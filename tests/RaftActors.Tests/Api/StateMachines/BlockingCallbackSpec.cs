using Akka.Event;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.StateMachines;

/// <summary>A callback that waits for its own stream is named as the mistake. Real time, because a thread has to block.</summary>
[Trait("Tier", "Quick")]
public sealed class BlockingCallbackSpec() : Akka.TestKit.Xunit2.TestKit(TestConfig.Fast)
{
    private const string Mistake = "callback blocked on a proposal";

    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Failure_must_name_the_mistake(bool onAnotherThread)
    {
        Sys.EventStream.Subscribe(TestActor, typeof(StreamFailed));

        await StartAsync(stream => Block(onAnotherThread ? Task.Run(() => stream.ProposeAsync(1, Brief)) : stream.ProposeAsync(1, Brief)));

        Assert.Contains(Mistake, (await ExpectMsgAsync<StreamFailed>(Limit)).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Log_must_name_the_mistake_when_the_callback_ignores_the_answer()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(Error));

        await StartAsync(stream => Block(Task.WhenAny(stream.ProposeAsync(1, Brief))));

        Assert.Contains(Mistake, (await ExpectMsgAsync<Error>(Limit)).Message.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Proposal_that_a_callback_does_not_wait_for_must_succeed()
    {
        TaskCompletionSource<Task<int>> proposed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        await StartAsync(stream => proposed.SetResult(stream.ProposeAsync(7, Limit)));

        Assert.Equal(7, await proposed.Task.Unwrap().WaitAsync(Limit));
    }

    private static void Block(Task task) => task.Wait();

    private async Task StartAsync(Action<RaftStream<int, int>> onLeaderStart)
    {
        TaskCompletionSource<RaftStream<int, int>> started = new();
        RaftStream stream = await RaftStreams.Get(Sys).StartStreamAsync(new StreamDefinition
        {
            Id = TestConfig.NewStream(),
            NodeId = new NodeId(1),
            Members = [new Member(new NodeId(1), MemberKind.Voter, "127.0.0.1:1")],
            StateMachine = TypedStreams.StateMachineOf<int, int>(Sys, () => new Echo(() => onLeaderStart(started.Task.Result))),
        });
        started.SetResult(stream.Typed<int, int>(Sys));
    }

    private sealed class Echo(Action onLeaderStart) : IStateMachine<int, int>
    {
        public int Apply(int command) => command;

        public void OnLeaderStart(Term term) => onLeaderStart();
    }
}
