using System.Runtime.CompilerServices;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;

namespace RaftActors;

// Following the commands that took effect.
public partial class RaftStream<TCommand, TResult>
{
    /// <summary>
    /// The commands that took effect after an index, with their events, in order and without gaps: first from this member's log, then as
    /// they are applied. Rejected, repeated and skipped commands are left out. Only one page is read ahead, so a slow reader slows nobody.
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
        RaftStream stream = await _stream.WaitAsync(cancellationToken).ConfigureAwait(false);
        Subscription subscription = new(stream, after, PageContent.CommandsAndEvents);
        while (await subscription.NextPageAsync(cancellationToken).ConfigureAwait(false) is { } page)
        {
            foreach (AppliedEntry entry in page.Commands())
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (subscription.IsOver)
                {
                    yield break;
                }

                yield return entry.Decode<TCommand>(_codec);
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
        return TypedAnswers.WithIndex<TAnswer>(_codec, answer);
    }

    /// <inheritdoc cref="QueryWithIndexAsync{TAnswer}(object, CancellationToken)"/>
    public Task<(TAnswer Answer, LogIndex Index)> QueryWithIndexAsync<TAnswer>(
        IQuery<TAnswer> query, CancellationToken cancellationToken = default) =>
        QueryWithIndexAsync<TAnswer>((object)query, cancellationToken);

    /// <summary>
    /// Returns the first answer to a linearizable query that satisfies a condition. The query is repeated only when the stream has
    /// changed, so an answer that holds for a moment can be missed. It waits through elections and outages until it is cancelled.
    /// </summary>
    /// <typeparam name="TAnswer">The answer type of the query.</typeparam>
    /// <param name="query">The query. It should be cheap: on a busy stream it runs up to 20 times a second.</param>
    /// <param name="condition">Runs on this node.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CommandRejectedException">The state machine refused the query.</exception>
    /// <exception cref="QueryFailedException">The query cannot be answered here, or this node is stopping.</exception>
    public async Task<TAnswer> WaitForAsync<TAnswer>(
        IQuery<TAnswer> query, Func<TAnswer, bool> condition, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(condition);
        byte[] data = _codec.EncodeQuery(query);
        LocalWatch watch = new(await _stream.WaitAsync(cancellationToken).ConfigureAwait(false), _codec);
        return await watch.WaitForAsync(data, condition, cancellationToken).ConfigureAwait(false);
    }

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

    /// <summary>
    /// Proposes an entry that records up to which log index a named reader has read, so that all members keep the later entries from
    /// compaction. The position <c>CommandEnvelope.Released</c> removes the reader instead.
    /// </summary>
    private async Task RecordReaderAsync(string reader, long position, CancellationToken cancellationToken)
    {
        CommandEnvelope.CheckKey(reader, "A reader's name", nameof(reader));
        RaftStream stream = await _stream.WaitAsync(cancellationToken).ConfigureAwait(false);
        await new NamedReader(stream, _codec, reader).HoldAsync(new LogIndex(position), cancellationToken).ConfigureAwait(false);
    }
}
