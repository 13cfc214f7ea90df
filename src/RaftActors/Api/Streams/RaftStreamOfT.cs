using System.Runtime.CompilerServices;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;

namespace RaftActors;

/// <summary>A stream of typed commands on this node, for clients. Thread-safe and cheap. Created by <see cref="TypedStreams"/>.</summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
/// <typeparam name="TResult">The result type of all commands.</typeparam>
public partial class RaftStream<TCommand, TResult>
    where TCommand : notnull
{
    /// <summary>Serializes commands and queries, and deserializes their replies.</summary>
    private readonly ObjectCodec _codec;

    /// <summary>
    /// The untyped handle of the stream. It is a task, because a typed handle can be injected before the host has started the stream.
    /// </summary>
    private readonly Task<RaftStream> _stream;

    /// <summary>Creates a typed handle for a stream that may not have started yet. Calls wait for its start.</summary>
    internal RaftStream(Task<RaftStream> stream, ObjectCodec codec)
    {
        _stream = stream;
        _codec = codec;
    }

    /// <summary>Creates another handle of the same stream, for the subclass whose commands declare their result types.</summary>
    private protected RaftStream(RaftStream<TCommand, TResult> stream)
        : this((stream ?? throw new ArgumentNullException(nameof(stream)))._stream, stream._codec)
    {
    }

    /// <summary>The same stream without types: status, membership, leadership, snapshots.</summary>
    /// <exception cref="InvalidOperationException">The stream has not started yet.</exception>
    public RaftStream Stream => StartedStream ?? throw new InvalidOperationException(
        "The stream has not started yet: use this property once the host has started.", _stream.Exception?.InnerException);

    /// <summary>The untyped handle if the stream has started; null while it has not, or if its start has failed.</summary>
    private RaftStream? StartedStream => _stream.IsCompletedSuccessfully ? _stream.Result : null;

    /// <summary>
    /// Replicates a command, applies it and returns its result. Any member accepts it and forwards it to the leader. The result comes from
    /// the leader, so a stale read on this member may not reflect the command yet. If the leader fails, this member finds out the outcome
    /// and retries until the timeout. The command is applied once, in the order of the calls on this member.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="timeout">How long to wait for the outcome; null for the stream's <c>client-timeout</c>.</param>
    /// <param name="cancellationToken">
    /// Withdraws the command while it is queued; <see cref="ProposalCanceledException"/> says whether it may have been applied.
    /// </param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="ProposalFailedException">
    /// There is no result; the exception says whether the command may have been applied.
    /// </exception>
    /// <exception cref="RaftSerializationException">The command or its result would not arrive unchanged.</exception>
    public Task<TResult> ProposeAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        SentCommands.Note(SendAsync<TResult>(command, timeout, cancellationToken));

    /// <inheritdoc cref="ProposeAsync(TCommand, TimeSpan?, CancellationToken)"/>
    /// <typeparam name="TDeclared">The result type that the command declares.</typeparam>
    /// <exception cref="ArgumentException">The command is not a <typeparamref name="TCommand"/>.</exception>
    [OverloadResolutionPriority(1)]
    public Task<TDeclared> ProposeAsync<TDeclared>(
        ICommand<TDeclared> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        SentCommands.Note(SendAsync<TDeclared>(command, timeout, cancellationToken));

    /// <summary>Queries the state machine on this member, with the requested consistency.</summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="cancellationToken">Stops waiting, and withdraws a query that has not started.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="QueryFailedException">It was not answered.</exception>
    /// <exception cref="RaftSerializationException">The query or its answer would not arrive unchanged.</exception>
    public Task<TAnswer> QueryAsync<TAnswer>(
        object query, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        RunQueryAsync<TAnswer>(query, null, consistency, cancellationToken);

    /// <inheritdoc cref="QueryAsync{TAnswer}(object, ReadConsistency, CancellationToken)"/>
    public Task<TAnswer> QueryAsync<TAnswer>(
        IQuery<TAnswer> query, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        QueryAsync<TAnswer>((object)query, consistency, cancellationToken);

    /// <summary>Queries the state machine on this member, with a timeout in place of <c>client-timeout</c>.</summary>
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
        CancellationToken cancellationToken = default) =>
        RunQueryAsync<TAnswer>(query, PendingRead.Limit(timeout), consistency, cancellationToken);

    /// <inheritdoc cref="QueryAsync{TAnswer}(object, TimeSpan, ReadConsistency, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public Task<TAnswer> QueryAsync<TAnswer>(
        IQuery<TAnswer> query,
        TimeSpan timeout,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        QueryAsync<TAnswer>((object)query, timeout, consistency, cancellationToken);

    /// <summary>Opens a session, which retries each command until its outcome is certain, and applies it exactly once.</summary>
    /// <param name="options">Timeouts and the pipelining limit; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="SessionNotOpenedException">It could not be opened in time, or the stream has stopped here.</exception>
    public async Task<RaftSession<TCommand, TResult>> OpenSessionAsync(
        SessionOptions? options = null, CancellationToken cancellationToken = default)
    {
        RaftStream stream = StartedStream ?? await _stream.WaitAsync(cancellationToken).ConfigureAwait(false);
        RaftSession session = await stream.OpenSessionAsync(options, cancellationToken).ConfigureAwait(false);
        return new(session, _codec);
    }

    /// <inheritdoc/>
    public override string ToString() => StartedStream?.ToString() ?? "a stream that has not started";

    /// <summary>
    /// Waits until the stream has started, for a call that was made earlier. A null timeout waits without a limit. A timeout is marked as
    /// an expected failure of this library, to tell it from the application's own exceptions of that type.
    /// </summary>
    private async Task<RaftStream> WaitForStartAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await _stream.WaitAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            OwnFailure.Mark(e);
            throw;
        }
    }

    /// <summary>
    /// Serializes a query, runs it on this member once the stream has started, and deserializes the answer. A failed read throws.
    /// </summary>
    private async Task<T> RunQueryAsync<T>(
        object query, TimeSpan? timeout, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        byte[] data = _codec.EncodeQuery(query);
        RaftStream stream = StartedStream ?? await WaitForStartAsync(timeout, cancellationToken).ConfigureAwait(false);
        ReadAnswer answer = await stream.ReadAsync(data, isBarrier: false, consistency, timeout, cancellationToken).ConfigureAwait(false);
        return TypedAnswers.AnswerOf<T>(_codec, answer);
    }

    /// <summary>
    /// Serializes a command, proposes it once the stream has started, and deserializes its result. Any outcome other than committed throws.
    /// </summary>
    internal async Task<T> SendAsync<T>(object command, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ProposeOptions options = timeout is null ? ProposeOptions.Default : new ProposeOptions { Timeout = timeout };
        byte[] data = _codec.EncodeCommand(command, Declared<TCommand>.Shape);
        RaftStream stream = StartedStream ?? await WaitForStartAsync(timeout, cancellationToken).ConfigureAwait(false);

        // The continuations of a batch run together, which costs less than a thread pool work item for each.
        ProposalOutcome outcome = await stream.ProposePooledAsync(data, options, cancellationToken, isCopy: true).ConfigureAwait(false);
        if (outcome.IsCommitted)
        {
            return _codec.DecodeReply<T>(outcome.Result);
        }

        PooledProposal.ThrowIfCancelled(outcome.Answer, cancellationToken);
        throw new ProposalFailedException(outcome.Answer);
    }
}
