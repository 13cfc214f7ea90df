using Akka.Actor;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;
using static RaftActors.Persistence.Tests.Contract.Samples;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>Two incarnations of an entity cannot both write.</summary>
[Trait("Tier", "Quick")]
[Collection(Name)]
public sealed class StaleWriterSpec(JournalCluster cluster)
{
    public static TheoryData<string> Nodes => JournalCluster.Nodes;

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task A_stale_actor_must_be_told_why_and_stop(string node)
    {
        string id = NewId();
        IActorRef stale = Diary.Start(cluster[node], id);
        await stale.Ask<long>("first", Poll.Limit);
        IActorRef current = Diary.Start(cluster.All[0], id);
        await current.Ask<long>("second", Poll.Limit);
        Task stopped = stale.WatchAsync();

        await ExpectRefusalAsync(stale.Ask<long>(new[] { "stale", "beyond the highest number" }, Poll.Limit));

        await stopped.WaitAsync(Poll.Limit);
        Assert.Equal(3, await current.Ask<long>("third", Poll.Limit));
        Assert.Equal(["first", "second", "third"], await new Incarnation(cluster[node], id).RecoverAsync());
    }

    [Fact]
    public async Task Rejected_events_must_not_carry_a_stale_writer_past_the_highest_number()
    {
        (Incarnation stale, Incarnation current) = await StartTwoAsync();
        await current.WriteAsync("current");

        await ExpectRefusalAsync(stale.WriteBatchAsync([[Coin.Unwritable], ["in the same batch"]]));
        await ExpectRefusalAsync(stale.WriteAsync("in a later batch"));

        Assert.Equal(["first", "current"], await current.RecoverAsync());
    }

    [Fact]
    public async Task A_writer_whose_events_were_only_rejected_must_be_refused_once_another_has_written()
    {
        (_, Incarnation unlucky) = await StartTwoAsync();
        Assert.NotNull(Assert.Single(await unlucky.WriteBatchAsync([[Coin.Unwritable]])));
        Incarnation current = new(cluster[OnClient], unlucky.Id);
        await current.RecoverAsync();
        await current.WriteAsync("current");

        await ExpectRefusalAsync(unlucky.WriteAsync("has the next number"));
    }

    [Fact]
    public async Task Deleting_all_events_must_not_readmit_a_stale_writer()
    {
        (Incarnation stale, Incarnation current) = await StartTwoAsync();
        await current.WriteAsync("current");
        await current.DeleteAsync(long.MaxValue);

        await ExpectRefusalAsync(stale.WriteAsync("stale"));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Of_incarnations_that_race_on_all_nodes_one_must_win_and_hundreds_of_losers_harm_nobody()
    {
        Incarnation bystander = new(cluster[OnClient]);
        Task races = Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            string id = NewId();
            Incarnation[] rivals = [.. cluster.All.Select(system => new Incarnation(system, id))];
            Exception?[] failures = await Task.WhenAll(rivals.Select(r => Record.ExceptionAsync(() => r.WriteAsync(r.Writer, r.Writer))));
            string winner = Assert.Single(rivals.Where((_, i) => failures[i] is null)).Writer;
            Assert.Equal([winner, winner], await rivals[0].RecoverAsync());
        }));

        for (bool isLast = false; !isLast;)
        {
            isLast = races.IsCompleted;
            await bystander.WriteAsync("unharmed");
        }

        await races;
    }

    private static async Task ExpectRefusalAsync(Task write) => Assert.Contains(
        "another incarnation", (await Assert.ThrowsAsync<RaftActorsException>(() => write)).Message, StringComparison.Ordinal);

    private async Task<(Incarnation Earlier, Incarnation Later)> StartTwoAsync()
    {
        Incarnation earlier = new(cluster[OnClient]);
        await earlier.WriteAsync("first");
        Incarnation later = new(cluster[OnVoter], earlier.Id);
        await later.RecoverAsync();
        return (earlier, later);
    }
}
