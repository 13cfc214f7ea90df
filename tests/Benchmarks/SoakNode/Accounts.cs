using Akka.Actor;

namespace SoakNode;

/// <summary>Starts accounts on demand. Nothing keeps two nodes from running the same one, so the journal has to fence them.</summary>
public sealed class Accounts : ReceiveActor
{
    public Accounts() => Receive<Envelope>(envelope =>
    {
        Props account = Props.Create(() => new Account(envelope.Name));
        if (envelope.Message is Read)
        {
            // So that every answer comes from a recovery.
            Context.ActorOf(account).Forward(envelope.Message);
        }
        else
        {
            (Context.Child(envelope.Name) is var child && !child.IsNobody() ? child : Context.ActorOf(account, envelope.Name))
                .Forward(envelope.Message);
        }
    });

    public sealed record Envelope(string Name, object Message);
}
