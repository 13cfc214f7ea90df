namespace RaftActors.Internal.Scheduling;

/// <summary>To a node itself, behind the requests that wait in its mailbox: what has gathered becomes a batch.</summary>
internal sealed record FlushRequests : IBehindClients
{
    public static FlushRequests Instance { get; } = new();
}
