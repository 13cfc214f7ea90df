using Akka.Actor;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>Asks whether a node has an actor. Any application with Akka.Remote answers that, also one without RaftActors.</summary>
/// <param name="system">The actor system that asks.</param>
/// <param name="timeout">Waits for as long as an answer may take.</param>
internal sealed class PeerProbe(ExtendedActorSystem system, Func<CancellationToken, Task> timeout)
{
    /// <summary>Null if the node does not answer.</summary>
    /// <param name="peer">Its address, in either form.</param>
    /// <param name="path">Such as <c>user/raft</c>.</param>
    public async Task<bool?> HasAsync(string peer, string path)
    {
        using CancellationTokenSource over = new();
        Task<ActorIdentity> identity = system.ActorSelection($"{PeerAddress.Resolve(peer, system.Provider.DefaultAddress)}/{path}")
            .Ask<ActorIdentity>(new Identify(0), Timeout.InfiniteTimeSpan, over.Token);
        await Task.WhenAny(identity, timeout(over.Token)).ConfigureAwait(false);
        await over.CancelAsync().ConfigureAwait(false);
        if (!identity.IsCompletedSuccessfully)
        {
            return null;
        }

        // Akka also denies an actor on a node that it cannot reach, so a denial counts only if an ancestor is there.
        return await identity.ConfigureAwait(false) is { Subject: not null } ? true
            : path.LastIndexOf('/') is > 0 and var last && await HasAsync(peer, path[..last]).ConfigureAwait(false) is not null ? false
            : null;
    }
}
