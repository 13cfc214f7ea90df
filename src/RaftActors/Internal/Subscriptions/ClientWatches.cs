using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Internal.Sessions;

namespace RaftActors.Internal.Subscriptions;

/// <summary>The <see cref="RemoteWatch"/> of each <see cref="StreamClient"/>, which callers know only as an actor reference.</summary>
internal static class ClientWatches
{
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(10);
    private static readonly ConditionalWeakTable<IActorRef, Client> Known = [];

    /// <exception cref="ArgumentException">It is not a running stream client of this process.</exception>
    public static async Task<RemoteWatch> OfAsync(IActorRef client, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (Known.TryGetValue(client, out Client? known))
        {
            return known.Watch;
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

        return Known.GetValue(client, _ => new(client, description
            ?? throw new ArgumentException($"{client.Path} is not a running stream client of this process.", nameof(client)))).Watch;
    }

    private sealed class Client(IActorRef actor, StreamClientActor.Description description)
    {
        private readonly Lock _gate = new();
        private Task? _stopped;

        public RemoteWatch Watch
        {
            get
            {
                lock (_gate)
                {
                    return field is { IsOver: false } ? field : field = Create();
                }
            }
        }

        private RemoteWatch Create()
        {
            // Never disposed: it has no timer, and the watch holds its token.
            CancellationTokenSource over = new();
            _stopped ??= actor.WatchAsync(CancellationToken.None);
            _ = _stopped.WaitAsync(WatchLimit.Of(description.Codec.System).Next()).ContinueWith(_ => over.Cancel(), TaskScheduler.Default);
            return new(description.Codec, description.Options.Timeout, new RetryHandle { Actor = actor }.SendAsync, over.Token);
        }
    }
}
