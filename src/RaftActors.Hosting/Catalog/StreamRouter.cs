using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Retries;
using RaftActors.Internal.Sessions;
using RaftActors.Internal.Subscriptions;
using RaftActors.Internal.Values;

namespace RaftActors.Hosting.Catalog;

/// <summary>
/// Sends commands and queries to the streams of a catalog, wherever they are. Each stream that is used gets a
/// <see cref="StreamClientActor"/>, which is told when the stream moves or a node is away. Thread-safe.
/// </summary>
internal sealed class StreamRouter(CatalogLink catalog, Type commands)
{
    private static readonly StreamClientOptions Defaults = new() { Stream = default, Members = [] };

    private readonly ConcurrentDictionary<uint, Client> _clients = new();
    private readonly ObjectCodec _codec = new((ExtendedActorSystem)catalog.System);
    private readonly Shape _commands = Shape.Of(commands);
    private readonly Lock _gate = new();
    private long _updatedAt;

    /// <summary>Encodes the command before it returns, so the caller may then change it.</summary>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<T> ProposeAsync<T>(uint id, string name, object command, CancellationToken cancellationToken) =>
        SentCommands.Note(SendCommandAsync<T>(id, name, command, cancellationToken));

    /// <inheritdoc cref="ProposeAsync"/>
    public async Task<T> QueryAsync<T>(uint id, string name, object query, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        AwaitedCall<ReadAnswer> call = new(CallKind.Query, _codec.EncodeQuery(query))
        {
            Consistency = consistency,
            Deadline = catalog.Now + Defaults.Timeout,
        };
        return TypedAnswers.AnswerOf<T>(_codec, await SendAsync(id, name, call, cancellationToken).ConfigureAwait(false));
    }

    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<T> WaitForAsync<T>(uint id, string name, IQuery<T> query, Func<T, bool> condition, CancellationToken cancellationToken) =>
        WatchOf(id, name).WaitForAsync(query, condition, cancellationToken);

    /// <inheritdoc cref="WaitForAsync"/>
    public Task<(T Answer, LogIndex Index)> QueryWithIndexAsync<T>(uint id, string name, IQuery<T> query, CancellationToken cancellation) =>
        WatchOf(id, name).QueryWithIndexAsync(query, cancellation);

    /// <inheritdoc cref="WaitForAsync"/>
    public IAsyncEnumerable<AppliedCommand<T>> SubscribeAsync<T>(uint id, string name, LogIndex after, CancellationToken cancellation) =>
        WatchOf(id, name).SubscribeAsync<T>(after, cancellation);

    public StreamNotFoundException NotFound(string name) => new(default, $"Catalog '{catalog.Name}' has no stream '{name}'.");

    /// <summary>Tells the clients where their streams are now, and stops those of deleted streams.</summary>
    public void Update()
    {
        lock (_gate)
        {
            CatalogState state = catalog.View.State;
            if (state.Index == _updatedAt)
            {
                return;
            }

            _updatedAt = state.Index;
            foreach ((uint id, Client client) in _clients)
            {
                if (state.Find(id) is not { } stream)
                {
                    _clients.TryRemove(id, out _);
                    catalog.System.Stop(client.Handle.Actor);
                }
                else if (AddressesOf(state, stream) is var members && !members.SequenceEqual(client.Members))
                {
                    client.Members = members;
                    client.Handle.Actor.Tell(new StreamClientActor.MembersChanged(members), ActorRefs.NoSender);
                }
            }
        }
    }

    private async Task<T> SendCommandAsync<T>(uint id, string name, object command, CancellationToken cancellationToken)
    {
        byte[] data = _codec.EncodeCommand(command, _commands);
        Activity? span = RaftTrace.BeginCommand(new StreamId(id));
        string? error = null;
        try
        {
            AwaitedCall<ProposalAnswer> call = new(CallKind.Command, data)
            {
                Deadline = catalog.Now + Defaults.Timeout,
                Span = span is { Recorded: true } ? span.Context : default,
            };
            return TypedAnswers.ResultOf<T>(_codec, await SendAsync(id, name, call, cancellationToken).ConfigureAwait(false));
        }
        catch (Exception e) when (span is not null)
        {
            error = ProposalMeasure.ErrorOf(e);
            throw;
        }
        finally
        {
            RaftTrace.End(span, error);
        }
    }

    private async Task<TAnswer> SendAsync<TAnswer>(uint id, string name, AwaitedCall<TAnswer> call, CancellationToken cancellationToken)
    {
        if (!IsDeleted() && ClientOf(id) is { } client)
        {
            TAnswer answer = await client.Handle.SendAsync(call, cancellationToken).ConfigureAwait(false);
            if (answer is ProposalCommitted or ReadCompleted || !IsDeleted())
            {
                return answer;
            }
        }

        throw new StreamNotFoundException(new StreamId(id), $"Stream '{name}' of catalog '{catalog.Name}' was deleted.");

        bool IsDeleted() => catalog.View.State.Find(id) is null;
    }

    // Without a client the stream is deleted, which the watch's first call reports.
    private RemoteWatch WatchOf(uint id, string name)
    {
        lock (_gate)
        {
            return ClientOf(id) is not { } client ? Create() : client.Watch is { IsOver: false } open ? open : client.Watch = Create();
        }

        RemoteWatch Create() =>
            new(_codec, Defaults.Timeout, (call, token) => SendAsync(id, name, call, token), WatchLimit.Of(catalog.System).Next());
    }

    private Client? ClientOf(uint id)
    {
        if (_clients.TryGetValue(id, out Client? known))
        {
            return known;
        }

        lock (_gate)
        {
            CatalogState state = catalog.View.State;
            if (_clients.TryGetValue(id, out known) || state.Find(id) is not { } stream)
            {
                return known;
            }

            // Not StreamClient.Props, whose checks of the configuration and the types take too long to repeat for each stream.
            Client client = new() { Members = AddressesOf(state, stream) };
            client.Handle = RetryHandle.Start(catalog.System, handle => ActorProps
                .Of(() => new StreamClientActor(commands, Defaults with { Stream = new(id), Members = client.Members }, _codec, handle))
                .WithMailbox(NodeEnvironment.TwoLanes));
            return _clients[id] = client;
        }
    }

    // This node is never away from itself, whatever the catalog's leader sees.
    private string[] AddressesOf(CatalogState state, Placement stream)
    {
        uint[] up = [.. stream.Holders.Where(node => state.Nodes[node].IsUp || node == catalog.Self)];
        return [.. (up.Length > stream.Nodes.Length / 2 ? up : stream.Holders).Select(node => catalog.MemberOf(state.Nodes[node]).Address)];
    }

    private sealed class Client
    {
        public required string[] Members { get; set; }

        public RetryHandle Handle { get; set; } = null!;

        public RemoteWatch? Watch { get; set; }
    }
}
