using System.Text;
using Akka.Actor;
using RaftActors.Protocol;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The program of docs/reference/clients.md, as it is printed there.</summary>
[Trait("Tier", "Quick")]
public sealed class SessionProgramSpec
{
    [Fact]
    public async Task Session_must_apply_a_command()
    {
        using ActorSystem system = ActorSystem.Create("sessions", """
            akka.loglevel = WARNING
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.journal.inmem.replay-filter.mode = fail
            akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
            """);
        RaftStream stream = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(1),
            NodeId = new NodeId(1),
            Members = [new Member(new NodeId(1), MemberKind.Voter, "local")],
            StateMachine = () => new ChainedHashStateMachine(),
        });
        byte[] data = Encoding.UTF8.GetBytes("once");

        await using RaftSession session = await stream.OpenSessionAsync();
        ProposalAnswer answer = await session.ProposeAsync(data);   // applied once, whatever happens on the way

        Assert.IsType<ProposalCommitted>(answer);
    }
}
