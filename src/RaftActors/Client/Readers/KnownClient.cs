using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Internal.Client.Sessions;

namespace RaftActors.Internal.Client.Readers;

/// <summary>What is behind a <see cref="StreamClient"/>, which callers know only as an actor reference. Thread-safe.</summary>
internal sealed class KnownClient(StreamCaller caller)
{
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(10);
    private static readonly ConditionalWeakTable<IActorRef, KnownClient> Known = [];

    private RemoteWatch? _watch;

    public StreamCaller Caller => caller;

    public RemoteWatch Watch => LazyInitializer.EnsureInitialized(
        ref _watch, () => new(caller.Codec, caller.Options.Timeout, caller.SendAsync, caller.Actor.WatchAsync(CancellationToken.None)));

    /// <exception cref="ArgumentException">It is not a running stream client of this process.</exception>
    public static async Task<KnownClient> OfAsync(IActorRef client, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (Known.TryGetValue(client, out KnownClient? known))
        {
            return known;
        }

        StreamClientActor.Description? description = null;
        try
        {
            description = client is not IActorRefScope { IsLocal: true }
                ? null
                : await client.Ask(new StreamClientActor.Describe(), AnswerWithin, cancellation).ConfigureAwait(false)
                    as StreamClientActor.Description;
        }
        catch (AskTimeoutException)
        {
            // Reported below.
        }

        // A supervisor or a router that has passed the question on is asked each time, because it replaces its clients.
        return description?.Caller is { } found
            ? Known.GetValue(found.Actor, _ => new(found))
            : throw new ArgumentException($"{client.Path} is not a running stream client of this process.", nameof(client));
    }
}
