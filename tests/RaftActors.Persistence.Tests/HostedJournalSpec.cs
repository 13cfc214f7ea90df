using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests;

/// <summary>Three hosts that are set up as the manual says.</summary>
public sealed class HostedJournalSpec
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task An_actor_must_continue_on_another_node_and_its_earlier_incarnation_be_refused()
    {
        await using HostCluster cluster = new(3, streams: akka => akka.WithRaftPersistence(
            journalBuilder: journal => journal.AddWriteEventAdapter<ColorTagger>("colors", [typeof(string)])));
        await cluster.StartAllAsync();
        ActorSystem[] systems = [.. Enumerable.Range(1, 3).Select(node => cluster[node].GetRequiredService<ActorSystem>())];
        Task<System.Collections.Immutable.IImmutableList<object>> green = systems[2]
            .ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
            .EventsByTag("green").Select(envelope => envelope.Event).Take(2).RunWith(Sink.Seq<object>(), systems[2].Materializer());
        string large = "green " + new string('x', 5 << 20);
        string[] many = [.. Enumerable.Range(0, 3000).Select(i => $"entry {i}")];

        IActorRef first = Diary.Start(systems[0], "diary");
        Assert.Equal(1, await first.Ask<long>(large, Patience));
        Assert.Equal(3001, await first.Ask<long>(many, Patience));
        Assert.Equal(3002, await first.Ask<long>("green apple", Patience));
        Assert.Equal([large, "green apple"], await green.WaitAsync(Patience));
        Assert.Equal(3002, await first.Ask<long>(new Diary.Compact(), Patience));
        Assert.Equal(3003, await first.Ask<long>("after", Patience));

        IActorRef second = Diary.Start(systems[1], "diary");
        Assert.Equal(3004, await second.Ask<long>("moved", Patience));
        RaftActorsException refusal = await Assert.ThrowsAsync<RaftActorsException>(() => first.Ask<long>("stale", Patience));

        Assert.Contains("another incarnation", refusal.Message, StringComparison.Ordinal);
        string[] expected = [large, .. many, "green apple", "after", "moved"];
        Assert.Equal(expected, await Diary.Start(systems[2], "diary").Ask<string[]>(new Diary.Read(), Patience));
    }

    private sealed class ColorTagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) =>
            ((string)evt).StartsWith("green", StringComparison.Ordinal) ? new Tagged(evt, ["green"]) : evt;
    }
}
