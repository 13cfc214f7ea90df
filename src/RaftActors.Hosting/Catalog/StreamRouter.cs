using System.Collections.Concurrent;
using Akka;
using Akka.Actor;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Typed;

namespace RaftActors.Hosting.Catalog;

/// <summary>
/// Sends commands and queries to the streams of a catalog, wherever they are. Each stream that is used gets a <see cref="StreamClient"/>,
/// which is replaced when the stream has moved. Thread-safe.
/// </summary>
internal sealed class StreamRouter(CatalogLink catalog, Type commands)
{
    /// <summary>A client answers within its timeout of 10 s, unless it is stopped before it has taken the message.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<uint, Client> _clients = new();
    private readonly ObjectCodec _codec = new((ExtendedActorSystem)catalog.System);
    private readonly Lock _gate = new();

    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public async Task<T> AskAsync<T>(uint id, string name, object message, CancellationToken cancellationToken)
    {
        bool isCommand = message is not StreamQuery;
        if (cancellationToken.IsCancellationRequested)
        {
            throw isCommand ? new ProposalCanceledException(true, cancellationToken) : new OperationCanceledException(cancellationToken);
        }

        IActorRef client = ClientOf(id) ?? throw Deleted();
        object answer;
        try
        {
            answer = await client.Ask<object>(message, AnswerTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (isCommand)
        {
            throw new ProposalCanceledException(isCertainlyNotProposed: false, cancellationToken);
        }
        catch (Exception e) when (e is AskTimeoutException or ProposalFailedException or QueryFailedException && IsDeleted())
        {
            throw Deleted();
        }
        catch (AskTimeoutException)
        {
            const string Reason = "no member answered in time";
            throw isCommand
                ? new ProposalFailedException(new OutcomeUnknown(Reason))
                : new QueryFailedException(new ReadFailed(Reason, NodeId.None, CanRetry: true));
        }

        return answer switch
        {
            Status.Failure failure => throw failure.Cause,
            Done when typeof(T) != typeof(Done) && default(T) is null => default!,
            T result => result,
            _ => throw new RaftSerializationException(
                $"The request was carried out, but its reply is {answer.GetType().Name}, not {typeof(T).Name}.")
            {
                IsApplied = true,
            },
        };

        bool IsDeleted() => catalog.View.State.Find(id) is null;

        StreamNotFoundException Deleted() => new(new StreamId(id), $"Stream '{name}' of catalog '{catalog.Name}' was deleted.");
    }

    public void CloseDeleted(CatalogState state)
    {
        // A client may be newer than this state.
        foreach ((uint id, Client client) in _clients)
        {
            if (id < state.NextId && state.Find(id) is null && _clients.TryRemove(id, out _))
            {
                catalog.System.Stop(client.Actor);
            }
        }
    }

    private IActorRef? ClientOf(uint id)
    {
        if (_clients.TryGetValue(id, out Client? client) && client.CheckedAt == catalog.View.State.Index)
        {
            return client.Actor;
        }

        lock (_gate)
        {
            CatalogState state = catalog.View.State;
            if (state.Find(id) is not { } stream)
            {
                return null;
            }

            string[] all = AddressesOf(stream.Holders);
            string[] best = AddressesOf(stream.Holders.Where(node => state.Nodes[node].IsUp)) is [_, ..] up ? up : all;
            client = _clients.GetValueOrDefault(id);
            if (client is null || client.Members.Except(all).Any() || (stream.IsSettled && best.Except(client.Members).Any()))
            {
                if (client is not null)
                {
                    catalog.System.Scheduler.ScheduleTellOnce(AnswerTimeout, client.Actor, PoisonPill.Instance, ActorRefs.NoSender);
                }

                // Not StreamClient.Props, whose checks of the configuration and the types take too long to repeat for each stream.
                StreamClientOptions options = new() { Stream = new StreamId(id), Members = best };
                Props props = ActorProps.Of(() => new StreamClientActor(commands, options, _codec));
                client = new Client(catalog.System.ActorOf(props), best, 0);
            }

            _clients[id] = client with { CheckedAt = state.Index };
            return client.Actor;

            string[] AddressesOf(IEnumerable<uint> nodes) => [.. nodes.Select(node => catalog.MemberOf(state.Nodes[node]).Address)];
        }
    }

    private sealed record Client(IActorRef Actor, string[] Members, long CheckedAt);
}
