using System.Runtime.CompilerServices;
using RaftActors.Internal.Client.Requests;

namespace RaftActors;

// Proposals that a caller may repeat.
public partial class RaftStream<TCommand, TResult>
{
    /// <summary>
    /// Applies a command unless one with the same key was applied within <c>idempotency-key-retention</c>. A repetition gets the first
    /// result or rejection, through any member and after restarts, so the call may be repeated after any failure.
    /// </summary>
    /// <param name="key">Identifies the request within the stream: 1 to 256 bytes in UTF-8.</param>
    /// <param name="command">The command.</param>
    /// <param name="timeout">How long to wait for the outcome; null for the stream's <c>client-timeout</c>.</param>
    /// <param name="cancellationToken">
    /// Stops waiting; <see cref="ProposalCanceledException"/> says whether it may have been applied.
    /// </param>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    /// <exception cref="CommandRejectedException">The state machine refused it, now or the first time.</exception>
    /// <exception cref="ProposalFailedException">
    /// There is no result. <see cref="RefusalCode.IdempotencyKeyReused"/>: the key belongs to another command.
    /// <see cref="Overloaded"/>: for example, <c>max-idempotency-bytes</c> is reached.
    /// </exception>
    /// <exception cref="RaftSerializationException">The command or its result would not arrive unchanged.</exception>
    public Task<TResult> ProposeOnceAsync(
        string key, TCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        SentCommands.Note(SendAsync<TResult>(new IdempotentCommand(key, command), timeout, cancellationToken), key);

    /// <inheritdoc cref="ProposeOnceAsync(string, TCommand, TimeSpan?, CancellationToken)"/>
    /// <typeparam name="TDeclared">The result type that the command declares.</typeparam>
    [OverloadResolutionPriority(1)]
    public Task<TDeclared> ProposeOnceAsync<TDeclared>(
        string key, ICommand<TDeclared> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        SentCommands.Note(SendAsync<TDeclared>(new IdempotentCommand(key, command), timeout, cancellationToken), key);
}
