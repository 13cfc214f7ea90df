using System.Runtime.CompilerServices;
using RaftActors.Features.Commands;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Subscriptions;

namespace RaftActors;

// Following the commands that took effect.
public partial class RaftStream<TCommand, TResult>
{
    /// <summary>
    /// The commands that took effect after an index, in order and without gaps: first from this member's log, then as they are applied.
    /// Rejected, repeated and skipped commands are left out. Nothing is read ahead but one page, so a slow reader slows nobody else.
    /// </summary>
    /// <remarks>
    /// It waits while the member restarts or applies nothing. It ends when the stream is stopped on this node. Once the host has begun to
    /// stop, it continues for at most <c>stop-timeout</c>.
    /// </remarks>
    /// <param name="after">The index of the last command that the reader has processed; zero for all commands.</param>
    /// <param name="cancellationToken">Ends the subscription.</param>
    /// <exception cref="LogCompactedException">The log no longer has the next command, or a restore has lost the index.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The index is beyond the end of the stream.</exception>
    /// <exception cref="RaftActorsException">
    /// The journal cannot be read, or this member has no typed state machine, has failed permanently or was removed.
    /// </exception>
    public async IAsyncEnumerable<AppliedCommand<TCommand>> SubscribeAsync(
        LogIndex after = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after.Value, nameof(after));
        Subscription subscription = new(await _stream.WaitAsync(cancellationToken).ConfigureAwait(false), after);
        while (await subscription.NextPageAsync(cancellationToken).ConfigureAwait(false) is { } page)
        {
            foreach ((LogIndex index, CommandEnvelope entry) in page.Commands())
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (subscription.IsOver)
                {
                    yield break;
                }

                TCommand command = Subscription.Decode<TCommand>(_codec, index, entry.Command);
                yield return new(index, command, entry.Time is { } time ? new DateTimeOffset(time, TimeSpan.Zero) : null);
            }
        }
    }

    /// <summary>
    /// Runs a linearizable query, and also returns the index of the state that answered it. A subscription after that index delivers
    /// exactly the commands that the answer does not reflect.
    /// </summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CommandRejectedException">The state machine refused it.</exception>
    /// <exception cref="QueryFailedException">It was not answered.</exception>
    public async Task<(TAnswer Answer, LogIndex Index)> QueryWithIndexAsync<TAnswer>(
        object query, CancellationToken cancellationToken = default)
    {
        byte[] data = _codec.EncodeQuery(query);
        RaftStream stream = await _stream.WaitAsync(cancellationToken).ConfigureAwait(false);
        ReadAnswer answer = await stream.QueryAsync(data, ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        return (TypedAnswers.AnswerOf<TAnswer>(_codec, answer), ((ReadCompleted)answer).AppliedIndex);
    }

    /// <inheritdoc cref="QueryWithIndexAsync{TAnswer}(object, CancellationToken)"/>
    public Task<(TAnswer Answer, LogIndex Index)> QueryWithIndexAsync<TAnswer>(
        IQuery<TAnswer> query, CancellationToken cancellationToken = default) =>
        QueryWithIndexAsync<TAnswer>((object)query, cancellationToken);

    /// <summary>
    /// Makes all members keep their log after an index for a named reader, also while that reader is down, up to
    /// <c>snapshot-reserved-for-readers</c>. Members that join later get those commands, and so do backups. This is a write: repeat it
    /// now and then as the reader advances, not for each command.
    /// </summary>
    /// <param name="reader">The reader's name: 1 to 256 bytes in UTF-8. A stream has at most 256 readers.</param>
    /// <param name="after">The position that the reader has saved.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ProposalFailedException">It may not have been recorded. It is safe to repeat.</exception>
    /// <exception cref="LogCompactedException">A member no longer has the commands after that index, or a restore has lost it.</exception>
    public Task HoldLogAsync(string reader, LogIndex after, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after.Value, nameof(after));
        return RecordReaderAsync(reader, after.Value, cancellationToken);
    }

    /// <summary>Forgets a reader of <see cref="HoldLogAsync"/>, if there is one. The next snapshot compacts the log as usual.</summary>
    /// <param name="reader">The reader's name.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ProposalFailedException">It may not have been recorded. It is safe to repeat.</exception>
    public Task ReleaseLogAsync(string reader, CancellationToken cancellationToken = default) =>
        RecordReaderAsync(reader, CommandEnvelope.Released, cancellationToken);

    private async Task RecordReaderAsync(string reader, long position, CancellationToken cancellationToken)
    {
        CommandEnvelope.CheckKey(reader, "A reader's name", nameof(reader));
        byte[] data = CommandEnvelope.Wrap(EnvelopeKind.Reader, position, reader, []);
        RaftStream stream = await _stream.WaitAsync(cancellationToken).ConfigureAwait(false);
        await Subscription.RefuseIfLostAsync(stream, new LogIndex(position), cancellationToken).ConfigureAwait(false);
        bool isNew = position != CommandEnvelope.Released
            && await stream.CheckHoldAsync(reader, new LogIndex(position), LogIndex.Zero, cancellationToken).ConfigureAwait(false);
        ProposalAnswer answer = await stream.ProposeAsync(data, null, cancellationToken).ConfigureAwait(false);
        TypedAnswers.ResultOf<object?>(_codec, answer);
        if (isNew && answer is ProposalCommitted recorded)
        {
            // A member may have compacted its log just before it learned of the reader.
            await stream.CheckHoldAsync(reader, new LogIndex(position), recorded.Index, cancellationToken).ConfigureAwait(false);
        }
    }
}
