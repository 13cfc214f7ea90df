using System.Runtime.CompilerServices;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;

namespace RaftActors;

/// <summary>A client session of a typed stream: each command is applied exactly once, however often it has to be sent. Thread-safe.</summary>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
/// <typeparam name="TResult">The result type of all commands.</typeparam>
public sealed class RaftSession<TCommand, TResult> : IAsyncDisposable
    where TCommand : notnull
{
    private readonly ObjectCodec _codec;

    internal RaftSession(RaftSession session, ObjectCodec codec)
    {
        Session = session;
        _codec = codec;
    }

    /// <summary>The same session without types.</summary>
    public RaftSession Session { get; }

    /// <summary>Proposes a command, and retries until its outcome is certain or the timeout expires.</summary>
    /// <param name="command">The command.</param>
    /// <param name="timeout">How long to try; null for the stream's <c>client-timeout</c>.</param>
    /// <param name="cancellationToken">
    /// Stops retrying; <see cref="ProposalCanceledException"/> says whether the command may have been applied.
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

    /// <summary>Waits for the pending commands, then closes the session.</summary>
    public ValueTask DisposeAsync() => Session.DisposeAsync();

    /// <inheritdoc/>
    public override string ToString() => Session.ToString();

    private async Task<T> SendAsync<T>(object command, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        byte[] data = _codec.EncodeCommand(command, Declared<TCommand>.Shape);
        ProposalAnswer answer = await Session.ProposeAsync(data, timeout, cancellationToken: cancellationToken).ConfigureAwait(false);
        return TypedAnswers.ResultOf<T>(_codec, answer);
    }
}
