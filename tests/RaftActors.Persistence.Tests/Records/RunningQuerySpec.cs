extern alias Node;

using Akka.Actor;
using Akka.Persistence.Query;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.State;
using Node::RaftActors.Node.Records;
using RaftActors.Administration;
using RaftActors.Persistence.Format;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Persistence.Tests.Queries;
using RaftActors.Tests.Shared;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;

namespace RaftActors.Persistence.Tests.Records;

[Collection(Name)]
public sealed class RunningQuerySpec(JournalCluster cluster)
{
    [Fact]
    public async Task A_query_must_deliver_a_large_event_that_is_replaced_after_its_page_was_read_and_pass_a_removed_one()
    {
        Address voter = ((ExtendedActorSystem)cluster[OnVoter]).Provider.DefaultAddress;
        AdminChannel channel = new(cluster[OnVoter]);
        RemoteJournal journal = new(new RemoteState(channel, $"{voter.Host}:{voter.Port}", voter.System, "raft-persistence", Poll.Limit));
        using Readers readers = new(cluster[OnClient]);
        Incarnation actor = new(cluster[OnClient]);
        await actor.WriteAsync([.. Enumerable.Repeat<object>(new byte[20_000], 8)]);
        Reader<EventEnvelope> live = readers.Start(readers.Journal.EventsByPersistenceId(actor.Id, 1, 9));
        await live.NextAsync();

        JournalRecord[] last = await journal.EventsAsync(actor.Id, 7, 8).ToArrayAsync();
        Payload payload = last[0].Payload with { Content = await journal.StoreAsync(Content.Of(new byte[30_000])) };
        await journal.ChangeAsync(last[0].RepairWith(last[0] with { Payload = payload }));
        await journal.ChangeAsync(last[1].RepairWith(null));
        await actor.WriteAsync((object)new byte[1]);

        Assert.Equal([(7, 30_000), (9, 1)], (await live.TakeAsync()).Skip(5).Select(e => (e.SequenceNr, ((byte[])e.Event).Length)));
    }
}
