using Akka.Actor;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Streams;

/// <summary>A stream behaves as an actor: it keeps each sender's order, and can be watched.</summary>
[Trait("Tier", "Quick")]
public sealed class StreamRefSpec
{
    [Fact]
    public async Task Proposals_of_each_producer_must_be_applied_in_their_order()
    {
        await using TestCluster cluster = await TestCluster.StartInMemoryAsync();
        TestNode leader = await cluster.Leader();
        string[][] producers = [.. "abcd".Select(name => Enumerable.Range(0, 200).Select(i => $"{name}{i}").ToArray())];

        await Task.WhenAll(producers.Select(texts => Task.Run(() => Task.WhenAll(texts.Select(text => leader.Propose(text))))));

        Assert.All(producers, texts => Assert.Equal(texts, leader.Machine.Applied.Where(texts.Contains)));
    }

    [Fact]
    public async Task Watcher_on_another_node_must_learn_that_the_stream_has_stopped()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode leader = await cluster.Leader();
        TestNode watched = await cluster.Follower();
        Address node = ((ExtendedActorSystem)watched.System).Provider.DefaultAddress;
        ActorSelection selection = leader.System.ActorSelection(watched.Stream.Ref.Path.ToStringWithAddress(node));
        IActorRef remote = await selection.ResolveOne(TimeSpan.FromSeconds(30));
        TaskCompletionSource<Terminated> terminated = new(TaskCreationOptions.RunContinuationsAsynchronously);
        leader.System.ActorOf(Props.Create(() => new Watcher(remote, terminated)));
        await watched.Write("one");
        Assert.False(terminated.Task.IsCompleted);

        await RaftStreams.Get(watched.System).StopStreamAsync(cluster.Stream);

        Assert.Equal(remote, (await terminated.Task.WaitAsync(TimeSpan.FromSeconds(30))).ActorRef);
    }

    private sealed class Watcher : ReceiveActor
    {
        public Watcher(IActorRef watched, TaskCompletionSource<Terminated> terminated)
        {
            Context.Watch(watched);
            Receive<Terminated>(terminated.SetResult);
        }
    }
}
