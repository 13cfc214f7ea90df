using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Configuration;

namespace RaftActors;

/// <summary>
/// An actor that accepts the commands of a typed stream on any node, even one without a member. It follows the leader, and retries
/// unanswered commands through a session, so that each is applied once.
/// </summary>
/// <remarks>
/// Tell it a command, an <see cref="IdempotentCommand"/> or a <see cref="StreamQuery"/>. The sender gets the result
/// (<see cref="Akka.Done"/> for null), or a <see cref="Status.Failure"/> with a <see cref="CommandRejectedException"/>,
/// <see cref="ProposalFailedException"/> or <see cref="QueryFailedException"/>, which <c>Ask</c> throws. A sender that waits for each
/// answer before the next command gets them applied in order; concurrent commands may be reordered.
/// </remarks>
public static class StreamClient
{
    /// <summary>The props of the actor.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="system">The actor system that it will run in; its serializers carry the commands.</param>
    /// <param name="options">The stream and its members.</param>
    public static Props Props<TCommand>(ActorSystem system, StreamClientOptions options)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxOpen, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero, nameof(options));
        if (options.Members.Count == 0 || options.Members.FirstOrDefault(m => !PeerAddress.IsValid(m)) is not null)
        {
            string given = string.Join("', '", options.Members);
            throw new ArgumentException(
                $"Members must name at least one address such as host:4001 or akka.tcp://system@host:4001 (got '{given}').",
                nameof(options));
        }

        SystemDefaults.AddTo(system);
        ObjectCodec codec = new((ExtendedActorSystem)system);
        codec.Check(typeof(TCommand));
        return StreamClientActor.Props(() => new StreamCaller(typeof(TCommand), options, codec));
    }

    /// <summary>
    /// Sends a command, which is applied once, and returns its result. It costs less than <c>Ask</c>, and ends when the client stops.
    /// </summary>
    /// <typeparam name="TResult">The result type that the command declares.</typeparam>
    /// <param name="client">A stream client in this process.</param>
    /// <param name="command">The command. Do not change it before the task has completed.</param>
    /// <param name="cancellationToken">Stops retrying; <see cref="ProposalCanceledException"/> says whether it may be applied.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="ProposalFailedException">
    /// There is no result; the exception says whether the command may have been applied.
    /// </exception>
    /// <exception cref="ArgumentException">It is not a command of the client's stream.</exception>
    public static Task<TResult> ProposeAsync<TResult>(
        this IActorRef client, ICommand<TResult> command, CancellationToken cancellationToken = default) =>
        client.ProposeAsync<ICommand<TResult>, TResult>(command, cancellationToken);

    /// <summary>The same for an <see cref="IStateMachine{TCommand, TResult}"/>, whose commands do not declare their results.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">The type of all results.</typeparam>
    /// <inheritdoc cref="ProposeAsync{TResult}"/>
    public static Task<TResult> ProposeAsync<TCommand, TResult>(
        this IActorRef client, TCommand command, CancellationToken cancellationToken = default)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(command);
        Task<TResult> result = StreamClientActor.CallerOf(client) is { } caller
            ? caller.ProposeAsync<TResult>(command, cancellationToken)
            : ProposeFirstAsync<TResult>(client, command, cancellationToken);
        return SentCommands.Note(result, (command as IdempotentCommand)?.Key);
    }

    /// <summary>Asks the state machine on one member. Unlike with <c>Ask</c>, that member learns when the caller stops waiting.</summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="client">A stream client in this process.</param>
    /// <param name="query">The query. Do not change it before the task has completed.</param>
    /// <param name="timeout">Positive, or <see cref="Timeout.InfiniteTimeSpan"/>; null for the client's timeout.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting, and withdraws a query that has not started.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="QueryFailedException">It was not answered.</exception>
    public static async Task<TAnswer> QueryAsync<TAnswer>(
        this IActorRef client,
        IQuery<TAnswer> query,
        TimeSpan? timeout = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        KnownClient known = await KnownClient.OfAsync(client, cancellationToken).ConfigureAwait(false);
        return await known.Caller.QueryAsync<TAnswer>(query, timeout, consistency, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc cref="RaftStream{TCommand, TResult}.WaitForAsync"/>
    /// <param name="client">A stream client in this process.</param>
    /// <param name="query">The query. It should be cheap: on a busy stream it runs up to 20 times a second.</param>
    /// <param name="condition">Runs on this node.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<TAnswer> WaitForAsync<TAnswer>(
        this IActorRef client, IQuery<TAnswer> query, Func<TAnswer, bool> condition, CancellationToken cancellationToken = default)
    {
        RemoteWatch watch = (await KnownClient.OfAsync(client, cancellationToken).ConfigureAwait(false)).Watch;
        return await watch.WaitForAsync(query, condition, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Runs a linearizable query, and also returns the index after which a subscription continues that state.</summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="client">A stream client in this process.</param>
    /// <param name="query">The query.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="QueryFailedException">It was not answered.</exception>
    public static async Task<(TAnswer Answer, LogIndex Index)> QueryWithIndexAsync<TAnswer>(
        this IActorRef client, IQuery<TAnswer> query, CancellationToken cancellationToken = default)
    {
        RemoteWatch watch = (await KnownClient.OfAsync(client, cancellationToken).ConfigureAwait(false)).Watch;
        return await watch.QueryWithIndexAsync(query, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// The commands that took effect after an index, with their events, in order and without gaps. It reads from any member that answers,
    /// waits while none does, and ends when the client stops, or <c>stop-timeout</c> after the host has begun to stop.
    /// </summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="client">A stream client in this process.</param>
    /// <param name="after">The index of the last command that the reader has processed; zero for all commands.</param>
    /// <param name="cancellationToken">Ends the subscription.</param>
    /// <exception cref="LogCompactedException">The log no longer has the next command, or a restore has lost the index.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The index is beyond the end of the stream.</exception>
    /// <exception cref="QueryFailedException">The members cannot serve subscriptions.</exception>
    public static async IAsyncEnumerable<AppliedCommand<TCommand>> SubscribeAsync<TCommand>(
        this IActorRef client, LogIndex after = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
        where TCommand : notnull
    {
        RemoteWatch watch = (await KnownClient.OfAsync(client, cancellationToken).ConfigureAwait(false)).Watch;
        await foreach (AppliedCommand<TCommand> applied in watch.SubscribeAsync<TCommand>(after, cancellationToken).ConfigureAwait(false))
        {
            yield return applied;
        }
    }

    // Without the token at first: a cancellation has to say that the command was not sent.
    private static async Task<TResult> ProposeFirstAsync<TResult>(IActorRef client, object command, CancellationToken token)
    {
        KnownClient known = await KnownClient.OfAsync(client, CancellationToken.None).ConfigureAwait(false);
        return await known.Caller.ProposeAsync<TResult>(command, token).ConfigureAwait(false);
    }
}

/// <summary>Sent to a <see cref="StreamClient"/>: asks the state machine.</summary>
/// <param name="Query">What <see cref="IStateMachine{TCommand, TResult}.Query"/> gets.</param>
/// <param name="Consistency">The read consistency.</param>
public sealed record StreamQuery(object Query, ReadConsistency Consistency = ReadConsistency.Linearizable);
