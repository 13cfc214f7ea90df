namespace RaftActors.Internal.Client.Requests;

/// <summary>A request whose client only learns that it is over, whatever became of it.</summary>
internal abstract class PendingAcknowledgement : PendingRequest<Akka.Done>
{
    public void Done() => Answer(Akka.Done.Instance);

    public override void Abandon(string reason, RefusalCode code) => Done();
}
