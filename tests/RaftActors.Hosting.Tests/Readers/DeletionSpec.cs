using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Readers;

/// <summary>Tenants with a durable reader whose handler takes two seconds.</summary>
[Collection(VirtualTime.Name)]
public sealed class DeletionSpec
{
    private readonly ConcurrentQueue<string> _sent = new();

    [Fact]
    public async Task Deletion_from_a_node_without_a_replica_must_let_the_reader_finish_through_a_failover_and_beyond_the_timeout()
    {
        await using VirtualHosts cluster = await StartAsync(4);
        CatalogStream<Note> book = await cluster.Books(4).CreateAsync("ann", [new(1), new(2), new(3)]);
        string[] notes = [.. Enumerable.Range(1, 8).Select(number => $"{number}")];
        foreach (string note in notes)
        {
            await book.ProposeAsync(new Note(note));
        }

        Task<bool> deletion = cluster.Books(4).DeleteAsync("ann");
        await Poll.UntilAsync(() => _sent.Count >= 2);
        await cluster.StopAsync((int)(await (await cluster.Books(1).GetAsync("ann")).Local!.Stream.GetStatusAsync()).Leader.Value);
        await book.ProposeAsync(new Note("late"));

        Assert.True(await deletion);
        Assert.Equal([.. notes, "late"], _sent.Distinct());
        Assert.Null(await cluster.Books(4).FindAsync("ann"));
    }

    [Fact]
    public async Task Reader_that_fails_must_keep_its_stream_until_the_caller_forces_the_deletion()
    {
        await using VirtualHosts cluster = await StartAsync(1);
        await (await cluster.Books(1).CreateAsync("ann")).ProposeAsync(new Note("throw"));

        Exception refused = await Assert.ThrowsAsync<TimeoutException>(() => cluster.Books(1).DeleteAsync("ann"));

        Assert.Matches("was not deleted.*reader 'outbox'.*The broker is away.*ForceDeleteAsync", refused.Message);
        Assert.True(await cluster.Books(1).ForceDeleteAsync("ann"));
        Assert.Empty(await cluster.Books(1).ListAsync());
    }

    [Fact]
    public async Task Slow_lookup_must_count_against_the_timeout_of_a_deletion()
    {
        await using VirtualHosts cluster = await StartAsync(3);
        await cluster.Books(1).CreateAsync("ann");
        RaftStream catalog = cluster.System(1).GetRaftStream("books");
        int follower = (await catalog.GetStatusAsync()).Role == Role.Leader ? 2 : 1;
        Machine[] machines = [.. cluster.Running.Select(cluster.MachineOf)];
        Array.ForEach(machines, machine => machine.DiskDelay = TimeSpan.FromSeconds(15));
        cluster.MachineOf(follower).IsPartitioned = true;
        long began = TimeProvider.System.GetTimestamp();

        Task<bool> deletion = cluster.Books(follower).ForceDeleteAsync("ann");
        await EventLoop.DelayAsync(4);
        cluster.MachineOf(follower).IsPartitioned = false;

        await Assert.ThrowsAsync<TimeoutException>(() => deletion);
        Assert.InRange(TimeProvider.System.GetElapsedTime(began).TotalSeconds, 10, 11);
        Array.ForEach(machines, machine => machine.DiskDelay = TimeSpan.Zero);
    }

    [Fact]
    public async Task Reader_must_be_able_to_delete_its_own_stream()
    {
        await using VirtualHosts cluster = await StartAsync(1);

        await (await cluster.Books(1).CreateAsync("ann")).ProposeAsync(new Note("close"));

        await Poll.UntilAsync(() => cluster.Books(1).ListAsync(), books => books.Count == 0);
        Assert.False(cluster.HasLogged("was not deleted"));
    }

    [Fact]
    public void Position_of_a_reader_that_has_not_started_must_be_readable_in_every_culture()
    {
        // As in Swedish, Norwegian and Finnish.
        CultureInfo before = CultureInfo.CurrentCulture, nordic = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        nordic.NumberFormat.NegativeSign = "\u2212";
        CultureInfo.CurrentCulture = nordic;
        try
        {
            ReaderPositions sent = new(7, [("outbox", -1, "")]);

            Assert.Equal(-1, ReaderPositions.FromLines([.. sent.ToLines()]).Readers[0].Position);
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }
    }

    [Fact]
    public async Task Deletion_that_waits_for_a_reader_must_not_hold_up_a_host_that_stops()
    {
        await using VirtualHosts cluster = await StartAsync(1);
        CatalogStream<Note> book = await cluster.Books(1).CreateAsync("ann");
        for (int note = 0; note < 30; note++)
        {
            await book.ProposeAsync(new Note($"{note}"));
        }

        Task<bool> deletion = cluster.Books(1).DeleteAsync("ann");
        await Poll.UntilAsync(() => !_sent.IsEmpty);
        long began = TimeProvider.System.GetTimestamp();
        cluster[1].GetRequiredService<IHostApplicationLifetime>().StopApplication();

        Exception refused = await Assert.ThrowsAsync<RaftActorsException>(() => deletion);
        Assert.Contains("the host is stopping", refused.Message, StringComparison.Ordinal);
        Assert.InRange(TimeProvider.System.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(5));
    }

    private async Task<VirtualHosts> StartAsync(int nodes)
    {
        VirtualHosts cluster = new(nodes, builder => builder.Services.AddSingleton(_sent)
            .AddRaftCatalog<Notes, Note>("books", options => options.Timeout = TimeSpan.FromSeconds(10))
            .AddRaftReader<SlowOutbox>("books", "outbox"))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        return cluster;
    }

    private sealed class SlowOutbox(ConcurrentQueue<string> sent, RaftCatalog<Note> books) : IRaftReader<Note>
    {
        public async Task ReadAsync(AppliedCommand<Note> applied, LeaderContext leader, CancellationToken cancellationToken)
        {
            await Task.Delay(TimeSpan.FromSeconds(2), cancellationToken);
            if (applied.Command.Text == "close")
            {
                await books.DeleteAsync(leader.Name, cancellationToken);
            }

            sent.Enqueue(applied.Command.Text == "throw" ? throw new IOException("The broker is away.") : applied.Command.Text);
        }
    }
}
