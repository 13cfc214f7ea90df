using System.Runtime.CompilerServices;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting;

/// <summary>
/// A stream of a <see cref="RaftCatalog{TCommand}"/>, from any node. Thread-safe and cheap. It stays valid while replicas move, and never
/// refers to a later stream of the same name.
/// </summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
public sealed class CatalogStream<TCommand>
    where TCommand : notnull
{
    private readonly CatalogHost _host;

    internal CatalogStream(CatalogHost host, Placement placement)
    {
        _host = host;
        Id = new StreamId(placement.Id);
        Name = placement.Name;
    }

    /// <summary>Its name in the catalog. Logs and the <c>raftactors</c> tool call it <c>catalog/name</c>.</summary>
    public string Name { get; }

    /// <summary>Its id. Every stream that the catalog creates later has a higher one.</summary>
    public StreamId Id { get; }

    /// <summary>The nodes that it is placed on, or is moving to; empty once it is deleted.</summary>
    public IReadOnlyList<NodeId> Nodes => [.. (Placement?.Nodes ?? []).Order().Select(node => new NodeId(node))];

    /// <summary>True while its membership is not yet <see cref="Nodes"/>.</summary>
    public bool IsMoving => Placement is { IsSettled: false };

    /// <summary>
    /// This node's replica, with the whole API of a stream; null if the node holds none. It stops when the replica moves away, so read this
    /// property again instead of keeping its value.
    /// </summary>
    public RaftStream<TCommand>? Local => _host.Replicas.Find(Id.Value)?.Typed<TCommand>(_host.Link.System);

    private Placement? Placement => _host.Link.View.State.Find(Id.Value);

    /// <summary>Sends a command to the leader. It is retried through elections and moves for 10 seconds, and applied once.</summary>
    /// <param name="command">The command. It is encoded before this method returns.</param>
    /// <param name="cancellationToken">Stops waiting; the command may still be applied.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="ProposalFailedException">
    /// There is no result; the exception says whether the command may have been applied.
    /// </exception>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<object?> ProposeAsync(TCommand command, CancellationToken cancellationToken = default) =>
        SendAsync<object?>(null, command, cancellationToken);

    /// <inheritdoc cref="ProposeAsync(TCommand, CancellationToken)"/>
    /// <typeparam name="TResult">The result type that the command declares.</typeparam>
    /// <exception cref="ArgumentException">The command is not a <typeparamref name="TCommand"/>.</exception>
    [OverloadResolutionPriority(1)]
    public Task<TResult> ProposeAsync<TResult>(ICommand<TResult> command, CancellationToken cancellationToken = default) =>
        SendAsync<TResult>(null, command, cancellationToken);

    /// <summary>
    /// The same with an idempotency key: a repetition through any node gets the first result, so the call may be repeated after any
    /// failure. <see cref="RefusalCode.IdempotencyKeyReused"/> means that the key belongs to another command.
    /// </summary>
    /// <param name="key">Identifies the request within the stream: 1 to 256 bytes in UTF-8.</param>
    /// <param name="command">The command.</param>
    /// <param name="cancellationToken">Stops waiting; the command may still be applied.</param>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    public Task<object?> ProposeOnceAsync(string key, TCommand command, CancellationToken cancellationToken = default) =>
        SendAsync<object?>(key ?? throw new ArgumentNullException(nameof(key)), command, cancellationToken);

    /// <inheritdoc cref="ProposeOnceAsync(string, TCommand, CancellationToken)"/>
    /// <typeparam name="TResult">The result type that the command declares.</typeparam>
    [OverloadResolutionPriority(1)]
    public Task<TResult> ProposeOnceAsync<TResult>(string key, ICommand<TResult> command, CancellationToken cancellationToken = default) =>
        SendAsync<TResult>(key ?? throw new ArgumentNullException(nameof(key)), command, cancellationToken);

    /// <summary>Asks the state machine on one of the stream's nodes.</summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting, and withdraws a query that has not started.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="QueryFailedException">It was not answered.</exception>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<TAnswer> QueryAsync<TAnswer>(
        object query, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        return _host.Router.QueryAsync<TAnswer>(Id.Value, Name, query, null, consistency, cancellationToken);
    }

    /// <inheritdoc cref="QueryAsync{TAnswer}(object, ReadConsistency, CancellationToken)"/>
    public Task<TAnswer> QueryAsync<TAnswer>(
        IQuery<TAnswer> query, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        QueryAsync<TAnswer>((object)query, consistency, cancellationToken);

    /// <summary>The same with a timeout in place of the default of 10 seconds.</summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="timeout">How long the query may take: positive, or <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting, and withdraws a query that has not started.</param>
    /// <inheritdoc cref="QueryAsync{TAnswer}(object, ReadConsistency, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public Task<TAnswer> QueryAsync<TAnswer>(
        object query,
        TimeSpan timeout,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        return _host.Router.QueryAsync<TAnswer>(Id.Value, Name, query, timeout, consistency, cancellationToken);
    }

    /// <inheritdoc cref="QueryAsync{TAnswer}(object, TimeSpan, ReadConsistency, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public Task<TAnswer> QueryAsync<TAnswer>(
        IQuery<TAnswer> query,
        TimeSpan timeout,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        QueryAsync<TAnswer>((object)query, timeout, consistency, cancellationToken);

    /// <inheritdoc cref="RaftStream{TCommand, TResult}.WaitForAsync"/>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<TAnswer> WaitForAsync<TAnswer>(
        IQuery<TAnswer> query, Func<TAnswer, bool> condition, CancellationToken cancellationToken = default) =>
        _host.Router.WaitForAsync(Id.Value, Name, query, condition, cancellationToken);

    /// <inheritdoc cref="RaftStream{TCommand, TResult}.QueryWithIndexAsync{TAnswer}(IQuery{TAnswer}, CancellationToken)"/>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public Task<(TAnswer Answer, LogIndex Index)> QueryWithIndexAsync<TAnswer>(
        IQuery<TAnswer> query, CancellationToken cancellationToken = default) =>
        _host.Router.QueryWithIndexAsync(Id.Value, Name, query, cancellationToken);

    /// <summary>
    /// The commands that took effect after an index, with their events, in order and without gaps. It follows the replicas as they move,
    /// and waits while none answers. Once the host has begun to stop, it continues for at most <c>stop-timeout</c>.
    /// </summary>
    /// <param name="after">The index of the last command that the reader has processed; zero for all commands.</param>
    /// <param name="cancellationToken">Ends the subscription.</param>
    /// <exception cref="LogCompactedException">The log no longer has the next command, or a restore has lost the index.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The index is beyond the end of the stream.</exception>
    /// <exception cref="StreamNotFoundException">The stream was deleted.</exception>
    public IAsyncEnumerable<AppliedCommand<TCommand>> SubscribeAsync(
        LogIndex after = default, CancellationToken cancellationToken = default) =>
        _host.Router.SubscribeAsync<TCommand>(Id.Value, Name, after, cancellationToken);

    /// <inheritdoc/>
    public override string ToString() => $"{_host.Link.Name}/{Name}";

    private Task<T> SendAsync<T>(string? key, object command, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (command is not TCommand)
        {
            throw new ArgumentException($"{command.GetType().Name} is not a {typeof(TCommand).Name}.", nameof(command));
        }

        object sent = key is null ? command : new IdempotentCommand(key, command);
        return _host.Router.ProposeAsync<TCommand, T>(Id.Value, Name, sent, cancellationToken);
    }
}
