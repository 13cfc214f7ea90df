using Akka.Actor;

namespace RaftActors.Internal.Typed;

/// <summary>One sending of a <see cref="ClientCall"/> to a member. It returns to the client as a message when it has ended.</summary>
internal sealed record ClientAttempt(ClientCall Call, int Number, TimeSpan SentAt, Address Member)
{
    /// <summary>Null if the member did not answer in time.</summary>
    public object? Answer { get; private set; }

    public ClientAttempt AnsweredWith(object answer)
    {
        Answer = answer;
        return this;
    }
}
