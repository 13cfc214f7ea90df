using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Waits for a condition: asks, and asks again when the stream has applied more than that answer reflects.</summary>
internal abstract class StreamWatch(ObjectCodec codec, RaftClock clock)
{
    protected static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);

    // Without a pause, every waiter would follow every batch of a busy stream with a query.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The node stops, and waits for its open requests.</summary>
    public abstract bool IsOver { get; }

    protected ObjectCodec Codec => codec;

    protected RaftClock Clock => clock;

    public async Task<TAnswer> WaitForAsync<TAnswer>(byte[] query, Func<TAnswer, bool> condition, CancellationToken cancellation)
    {
        TimeSpan interval = MinInterval;
        while (!IsOver)
        {
            TimeSpan asked = clock.Now;
            ReadAnswer answer = await QueryAsync(query, cancellation).ConfigureAwait(false);
            if (answer is ReadFailed { CanRetry: true })
            {
                await PauseAsync(RetryAfter, cancellation).ConfigureAwait(false);
                continue;
            }

            (TAnswer value, LogIndex index) = TypedAnswers.WithIndex<TAnswer>(codec, answer);
            if (condition(value))
            {
                return value;
            }

            await ChangeAsync(index, cancellation).ConfigureAwait(false);
            await PauseAsync(asked + interval - clock.Now, cancellation).ConfigureAwait(false);
            interval = Backoff.Doubled(interval, MaxInterval);
        }

        throw new QueryFailedException(new ReadFailed("this node is stopping", NodeId.None, CanRetry: true));
    }

    /// <summary>A linearizable read.</summary>
    protected abstract Task<ReadAnswer> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation);

    /// <summary>Returns when an entry after this index is applied, or when that cannot be known any more.</summary>
    protected abstract Task ChangeAsync(LogIndex after, CancellationToken cancellation);

    protected Task PauseAsync(TimeSpan time, CancellationToken cancellation) =>
        time > TimeSpan.Zero && !IsOver ? Task.Delay(time, cancellation) : Task.CompletedTask;
}
