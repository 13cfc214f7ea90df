using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Sessions;

namespace RaftActors.Internal.Host;

// Client sessions: requests of actors.
internal sealed partial class StreamActor
{
    private int _sessionsOpened;

    private void Open(PendingSession session)
    {
        if (_failure is not null || _link.Gate.IsStopping)
        {
            Answer(session);
            return;
        }

        Context.ActorOf(SessionActor.Props(_link, _environment.Clock, session), $"session-{++_sessionsOpened}");
    }

    private void Take(SessionRequest request)
    {
        if (request.Refusal() is { } refusal)
        {
            Sender.Tell(refusal);
            return;
        }

        _link.Gate.Submit(new ActorProposal(new Propose(request.ToControl(_link.Settings).Encode()), Sender, Self)
        {
            Kind = EntryKind.Session,
            Deadline = Now + (request.Wait ?? _link.Settings.ClientTimeout),
        });
    }
}
