using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Internal.Sessions;

namespace RaftActors.Internal.Subscriptions;

/// <summary>The <see cref="RemoteWatch"/> of each <see cref="StreamClient"/>, which callers know only as an actor reference.</summary>
internal static class ClientWatches
{
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(10);
    private static readonly ConditionalWeakTable<IActorRef, RemoteWatch> Known = [];

    /// <exception cref="ArgumentException">It is not a running stream client of this process.</exception>
    public static async Task<RemoteWatch> OfAsync(IActorRef client, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (Known.TryGetValue(client, out RemoteWatch? known))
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

        lock (Known)
        {
            return Known.GetValue(client, _ => Create(client, description
                ?? throw new ArgumentException($"{client.Path} is not a running stream client of this process.", nameof(client))));
        }
    }

    private static RemoteWatch Create(IActorRef client, StreamClientActor.Description description)
    {
        // Never disposed: it has no timer, and the watch holds its token.
        CancellationTokenSource stopped = new();
        Task ended = Task.WhenAny(client.WatchAsync(), description.Codec.System.WhenTerminated);
        _ = ended.ContinueWith(_ => stopped.Cancel(), TaskScheduler.Default);
        return new(description.Codec, description.Options.Timeout, new RetryHandle { Actor = client }.SendAsync, stopped.Token);
    }
}
