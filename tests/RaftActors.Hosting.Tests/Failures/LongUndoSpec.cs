using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>Innocent callers while the undo of a mutable state takes longer than their timeout.</summary>
[Collection(VirtualTime.Name)]
public sealed class LongUndoSpec
{
    [Fact]
    public async Task Callers_on_every_node_must_wait_for_it_unless_they_have_named_a_timeout()
    {
        await using VirtualHosts cluster = new(3, host => host.Services.AddHealthChecks(), akka => akka.WithRaftStream<Pile>("pile"))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        RaftStream<Put>[] piles = [.. cluster.Founders.Select(node => cluster.System(node).GetRaftStream<Put>("pile"))];
        await piles[0].ProposeAsync(new Put(1));
        await Task.WhenAll(piles.Select(async pile =>
        {
            await pile.QueryAsync(new Height());
            Assert.IsType<SnapshotCompleted>(await pile.Stream.TakeSnapshotAsync());
        }));
        TimeSpan begin = EventLoop.Current.Now;

        Task bad = piles[0].ProposeAsync(new Put(-1));
        await Task.Delay(TimeSpan.FromSeconds(0.5));
        Task<int[]> writes = Task.WhenAll(piles.Select(pile => pile.ProposeAsync(new Put(1))));
        Task<int[]> reads = Task.WhenAll(piles.Select(pile => pile.QueryAsync(new Height())));

        await Assert.ThrowsAsync<QueryFailedException>(() => piles[1].QueryAsync(new Height(), TimeSpan.FromSeconds(2)));
        Assert.InRange((EventLoop.Current.Now - begin).TotalSeconds, 2.5, 3);
        Assert.Equal([2, 3, 4], (await writes).Order());
        Assert.All(await reads, height => Assert.InRange(height, 1, 4));
        Assert.InRange((EventLoop.Current.Now - begin).TotalSeconds, Pile.LoadSeconds, Pile.LoadSeconds + 2);
        ProposalFailedException failure = await Assert.ThrowsAsync<ProposalFailedException>(() => bad);
        Assert.Equal(RefusalCode.CommandFailed, Assert.IsType<ProposalRefused>(failure.Answer).Code);
    }

    public sealed record Put(int Weight) : ICommand<int>;

    public sealed record Height : IQuery<int>;

    public sealed class Pile : IStateMachine<Put>, IApply<Put, int>, IAnswer<Height, int>, ISnapshotOf<List<int>>
    {
        public const int LoadSeconds = 8;

        private List<int> _weights = [];

        public int Apply(Put command)
        {
            _weights.Add(command.Weight);
            return command.Weight > 0 ? _weights.Count : throw new InvalidOperationException("A bug.");
        }

        public int Answer(Height query) => _weights.Count;

        public List<int> Save() => _weights;

        public void Load(List<int> state)
        {
            Thread.Sleep(TimeSpan.FromSeconds(state is [] ? 0 : LoadSeconds));
            _weights = state;
        }
    }
}
