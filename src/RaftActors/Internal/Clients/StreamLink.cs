using RaftActors.Configuration;
using RaftActors.Internal.MemberState;

namespace RaftActors.Internal.Clients;

/// <summary>A member's context with its two mutable parts, for the handles and actors that need those.</summary>
internal sealed class StreamLink : StreamContext
{
    public StreamLink(StreamDefinition definition, StreamSettings settings)
        : base(definition, settings)
    {
        Gate = new RequestGate(this);
        Status = new PublishedStatus(this);
    }

    public RequestGate Gate { get; }

    public PublishedStatus Status { get; }
}
