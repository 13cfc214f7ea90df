using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Readers;

/// <summary>Waiting and subscribing on nodes without a replica.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class RemoteReadingSpec
{
    [Fact]
    public async Task Node_without_a_replica_must_wait_and_subscribe_through_a_move_until_the_stream_is_deleted()
    {
        await using VirtualHosts cluster = new(3, builder => builder.Services.AddRaftCatalog<Notes, Note>("books", o => o.Replicas = 1))
        {
            Timeouts = HostCluster.QuickElections,
        };
        await cluster.StartAllAsync();
        CatalogStream<Note> book = await cluster.Books(1).CreateAsync("ann", [new NodeId(2)]);
        Assert.Null(book.Local);
        Task<List<AppliedCommand<Note>>> followed = book.SubscribeAsync().Take(3).ToListAsync().AsTask();
        Task<int[]> waiters = Task.WhenAll(Enumerable.Range(0, 200).Select(_ => book.WaitForAsync(new NoteCount(), count => count >= 3)));

        // The event is many frames long.
        await book.ProposeAsync(new Note("a", Padding: 1_000_000));
        await book.ProposeAsync(new Note("b"));
        await (await cluster.Books(2).GetAsync("ann")).Local!.HoldLogAsync("test", LogIndex.Zero);
        await cluster.Books(1).DrainAsync(new NodeId(2)).WaitAsync(Poll.Limit);
        await book.ProposeAsync(new Note("c"));

        Assert.All(await waiters.WaitAsync(Poll.Limit), count => Assert.Equal(3, count));
        Assert.Equal(
            [new Noted(1, "a".PadRight(1_000_000)), new Noted(2, "b"), new Noted(3, "c")],
            (await followed.WaitAsync(Poll.Limit)).Select(applied => applied.Noted()));

        (_, LogIndex end) = await book.QueryWithIndexAsync(new NoteCount());
        Task more = book.SubscribeAsync(end).FirstAsync().AsTask(), never = book.WaitForAsync(new NoteCount(), _ => false);
        await cluster.Books(3).DeleteAsync("ann");
        await Assert.ThrowsAsync<StreamNotFoundException>(() => more.WaitAsync(Poll.Limit));
        await Assert.ThrowsAsync<StreamNotFoundException>(() => never.WaitAsync(Poll.Limit));
    }

    [Fact]
    public async Task Client_must_wait_without_polling_learn_of_a_compaction_and_end_with_its_host()
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Notes>("notes"))
        {
            Settings = "raft-actors.stream-defaults { snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0 }",
        };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        int outsider = cluster.NewOutsider();
        IServiceProvider outside = await StartClientAsync(cluster, outsider);
        IActorRef client = outside.GetRequiredService<IRequiredActor<Note>>().ActorRef;
        int queries = 0;
        Task<int> waiting = client.WaitForAsync(new NoteCount(), count => Interlocked.Increment(ref queries) > 0 && count > 0);
        await Poll.UntilAsync(() => Volatile.Read(ref queries) > 0);
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        Assert.InRange(queries, 1, 2);

        await cluster.Notes(1).ProposeAsync(new Note("a"));
        Assert.Equal(1, await waiting.WaitAsync(Poll.Limit));
        Assert.IsType<SnapshotCompleted>(await cluster.Notes(1).Stream.TakeSnapshotAsync());
        await Assert.ThrowsAsync<LogCompactedException>(() => client.SubscribeAsync<Note>().FirstAsync().AsTask());
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => client.SubscribeAsync<Note>(new LogIndex(1000)).FirstAsync().AsTask());

        (_, LogIndex index) = await client.QueryWithIndexAsync(new NoteCount());
        await using IAsyncEnumerator<AppliedCommand<Note>> subscription = client.SubscribeAsync<Note>(index).GetAsyncEnumerator();
        Assert.Equal(Akka.Done.Instance, await client.Ask(new Note("b"), Poll.Limit));
        Assert.True(await subscription.MoveNextAsync());
        Assert.Equal(new Noted(2, "b"), subscription.Current.Noted());

        // The host waits for its open requests before it stops the actor system.
        Task<bool> next = subscription.MoveNextAsync().AsTask();
        Task never = client.WaitForAsync(new NoteCount(), _ => false);
        outside.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        Assert.False(await next.WaitAsync(Poll.Limit));
        await Assert.ThrowsAsync<QueryFailedException>(() => never.WaitAsync(Poll.Limit));
        Assert.False(cluster.System(outsider).WhenTerminated.IsCompleted);
        Assert.Equal(Akka.Done.Instance, await client.Ask(new Note("c"), Poll.Limit));
        await Poll.UntilAsync(async () => await client.SubscribeAsync<Note>(index).AnyAsync());
    }

    [Fact]
    public async Task Wait_and_subscription_of_a_client_must_outlast_disk_errors_on_two_members()
    {
        await using VirtualHosts cluster = new(3, streams: akka => akka.WithRaftStream<Notes>("notes"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        IServiceProvider outside = await StartClientAsync(cluster, cluster.NewOutsider());
        IActorRef client = outside.GetRequiredService<IRequiredActor<Note>>().ActorRef;
        int[] nodes = await cluster.LeaderOfNotesFirstAsync();
        int[] followers = nodes[1..];
        Array.ForEach(followers, node => cluster.MachineOf(node).IsDiskBroken = true);
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => cluster.Notes(nodes[0]).ProposeAsync(new Note("in doubt")));
        foreach (int node in followers)
        {
            Assert.Equal(StreamHealth.Failed, (await cluster.Notes(node).Stream.GetStatusAsync()).Health);
        }

        Task<int> waiting = client.WaitForAsync(new NoteCount(), count => count > 0);
        Task<bool> followed = client.SubscribeAsync<Note>().AnyAsync(applied => applied.Command.Text == "after").AsTask();
        await Task.Delay(2 * Poll.Limit);
        Assert.False(waiting.IsCompleted || followed.IsCompleted, $"{waiting.Exception ?? followed.Exception}");

        await cluster.StopAsync(followers);
        await Task.WhenAll(followers.Select(node => cluster.StartAsync(node)));
        await cluster.Notes(nodes[0]).WriteAsync<Note, object?>(new Note("after"));
        Assert.InRange(await waiting.WaitAsync(Poll.Limit), 1, 2);
        Assert.True(await followed.WaitAsync(Poll.Limit));
    }

    [Fact]
    public async Task Subscription_and_wait_must_end_with_their_client()
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Notes>("notes"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        ActorSystem system = cluster.System(1);
        StreamClientOptions options = new() { Stream = cluster.Notes(1).Stream.Id, Members = [cluster.Address(1)], Timeout = Poll.Limit };
        IActorRef client = system.ActorOf(StreamClient.Props<Note>(system, options));
        await client.QueryWithIndexAsync(new NoteCount());
        Task<bool> any = client.SubscribeAsync<Note>().AnyAsync().AsTask();
        Task never = client.WaitForAsync(new NoteCount(), _ => false);

        system.Stop(client);

        Assert.False(await any.WaitAsync(Poll.Limit));
        await Assert.ThrowsAsync<QueryFailedException>(() => never.WaitAsync(Poll.Limit));
        await Assert.ThrowsAsync<QueryFailedException>(() => client.WaitForAsync(new NoteCount(), _ => true).WaitAsync(Poll.Limit));
    }

    /// <summary>Starts a host that has no member, and a client of the stream <c>notes</c>.</summary>
    private static Task<IServiceProvider> StartClientAsync(VirtualHosts cluster, int outsider)
    {
        string remoting = $$"""
            akka.actor.provider = remote
            raft-actors.stream-defaults.stop-timeout = 200ms
            akka.remote.dot-netty.tcp { hostname = "{{cluster.HostName}}", port = {{cluster.Port(outsider)}} }
            """;
        return cluster.StartHostAsync(outsider, null, (akka, _) => akka
            .AddHocon(remoting, HoconAddMode.Prepend)
            .WithRaftClient<Note>("notes", c => (c.Members, c.Timeout) = ([.. cluster.Founders.Select(cluster.Address)], Poll.Limit)));
    }
}
