using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>
/// Sends commands and queries to the streams of a catalog, wherever they are. Each stream that is used gets a
/// <see cref="StreamCaller"/>, which is told when the stream moves or a node is away. Thread-safe.
/// </summary>
internal sealed class StreamRouter(CatalogLink catalog, Type commands)
{
    private static readonly StreamClientOptions Defaults = new() { Stream = default, Members = [] };

    private readonly ConcurrentDictionary<uint, Client> _clients = new();
    private readonly ObjectCodec _codec = new((ExtendedActorSystem)catalog.System);
    private readonly FailureStreak _ownCalls = new(catalog.Streams.Environment.Clock);
    private readonly Lock _gate = new();
    private long _updatedAt;

    /// <summary>Encodes the command before it returns, so the caller may then change it.</summary>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<T> ProposeAsync<TCommand, T>(uint id, string name, object command, CancellationToken cancellationToken)
        where TCommand : notnull
    {
        // Only the local member can fence the writes of this stream's own service or reader.
        Task<T> answer = JobRun.Current is { HasEnded: false } run && run.Stream.Id.Value == id
            ? run.Stream.Typed<TCommand>(catalog.System).SendAsync<T>(command, null, cancellationToken)
            : LiveClientOf(id, name)?.Caller.ProposeAsync<T>(command, cancellationToken) ?? Deleted<T>(id, name);
        return SentCommands.Note(answer, (command as IdempotentCommand)?.Key);
    }

    /// <inheritdoc cref="ProposeAsync"/>
    public Task<T> QueryAsync<T>(
        uint id, string name, object query, TimeSpan? timeout, ReadConsistency consistency, CancellationToken cancellationToken) =>
        LiveClientOf(id, name)?.Caller.QueryAsync<T>(query, timeout, consistency, cancellationToken) ?? Deleted<T>(id, name);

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
                    catalog.System.Stop(client.Caller.Actor);
                }
                else if (AddressesOf(state, stream) is var members && !members.SequenceEqual(client.Members))
                {
                    client.Members = members;
                    client.Caller.ChangeMembers(members);
                }
            }
        }
    }

    /// <summary>
    /// Failing calls degrade the catalog's own stream on this node. It is the only member here that can speak for a stream elsewhere.
    /// </summary>
    public void ReportTo(RaftStream own, CancellationToken stopping) => own.Link.Status.Work.Add(WhyCallsFail, stopping);

    /// <summary>Lets a call of the catalog itself count too, such as the creation of a stream.</summary>
    /// <param name="call">The call.</param>
    /// <param name="what">What it does.</param>
    /// <param name="late">Cancelled at its timeout.</param>
    public async Task<T> WatchAsync<T>(Task<T> call, string what, CancellationToken late)
    {
        _ownCalls.OnBegun();
        await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompletedSuccessfully)
        {
            _ownCalls.OnServed();
        }
        else if (late.IsCancellationRequested)
        {
            _ownCalls.OnFailed($"it could not {what} in time");
        }
        else if (call.Exception?.InnerException is ProposalFailedException failed)
        {
            CallOutcomes.OnUnserved(_ownCalls, failed.Answer);
        }
        else
        {
            _ownCalls.OnDismissed();
        }

        return await call.ConfigureAwait(false);
    }

    private string? WhyCallsFail(StallCheck check)
    {
        (string Name, string? Why)[] failing =
            [.. _clients.Select(client => (client.Value.Name, Why: client.Value.Caller.WhyFailing())).Where(c => c.Why is not null)];
        return failing is [var (name, why), .. var more]
            ? $"calls from this node to {catalog.Name}/{name}{(more.Length > 0 ? $" and {more.Length} more" : "")} fail: {why}"
            : _ownCalls.WhyFailing("calls of the catalog", check.From);
    }

    private bool IsDeleted(uint id) => catalog.View.State.Find(id) is null;

    private StreamNotFoundException WasDeleted(uint id, string name) =>
        new(new StreamId(id), $"Stream '{name}' of catalog '{catalog.Name}' was deleted.");

    private Task<T> Deleted<T>(uint id, string name) => Task.FromException<T>(WasDeleted(id, name));

    private Client? LiveClientOf(uint id, string name) => IsDeleted(id) ? null : ClientOf(id, name);

    private async Task<ReadAnswer> SendAsync(uint id, string name, AwaitedCall<ReadAnswer> call, CancellationToken cancellationToken)
    {
        StreamCaller caller = LiveClientOf(id, name)?.Caller ?? throw WasDeleted(id, name);
        return caller.Checked(await caller.SendAsync(call, cancellationToken).ConfigureAwait(false));
    }

    // Without a client the stream is deleted, which the watch's first call reports.
    private RemoteWatch WatchOf(uint id, string name) => ClientOf(id, name)?.Watch ?? NewWatch(id, name);

    private RemoteWatch NewWatch(uint id, string name) => new(_codec, Defaults.Timeout, (call, token) => SendAsync(id, name, call, token));

    private Client? ClientOf(uint id, string name) => _clients.TryGetValue(id, out Client? known) ? known : Add(id, name);

    private Client? Add(uint id, string name)
    {
        lock (_gate)
        {
            CatalogState state = catalog.View.State;
            if (_clients.TryGetValue(id, out Client? known) || state.Find(id) is not { } stream)
            {
                return known;
            }

            // Not StreamClient.Props, whose checks of the configuration and the types take too long to repeat for each stream.
            string[] members = AddressesOf(state, stream);
            StreamCaller caller = new(commands, Defaults with { Stream = new(id), Members = members }, _codec)
            {
                MayUseKeys = true,
                WhyGone = () => IsDeleted(id) ? WasDeleted(id, name) : null,
            };
            caller.Start();
            return _clients[id] = new Client(name, caller, NewWatch(id, name)) { Members = members };
        }
    }

    // This node is never away from itself, whatever the catalog's leader sees.
    private string[] AddressesOf(CatalogState state, Placement stream)
    {
        uint[] up = [.. stream.Holders.Where(node => state.Nodes[node].IsUp || node == catalog.Self)];
        return [.. (up.Length > stream.Nodes.Length / 2 ? up : stream.Holders).Select(node => catalog.MemberOf(state.Nodes[node]).Address)];
    }

    private sealed record Client(string Name, StreamCaller Caller, RemoteWatch Watch)
    {
        public required string[] Members { get; set; }
    }
}
