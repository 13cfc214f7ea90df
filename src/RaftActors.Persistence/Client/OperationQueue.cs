using Akka.Actor;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>
/// Group commit: the operations that arrive while commands are in flight travel together in the next one.
/// Commands can overtake each other, so callers that need an order wait for each outcome. Thread-safe.
/// </summary>
internal sealed class OperationQueue(Connection connection)
{
    // One command is replicated while the other is applied.
    private const int SentAtOnce = 2;

    // Over a long link, operations would wait for most of a round trip behind those two. So one more command follows with each tick
    // of the scheduler, which is 10 ms by default. More often, they would be small, and cost a busy node a fifth of its rate.
    private const int MaxInFlight = 16;
    private static readonly TimeSpan NextTick = TimeSpan.FromMilliseconds(1);

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = new();
    private int _inFlight;
    private bool _hasTimer;

    public Task<Outcome> SendAsync(Operation operation)
    {
        Waiting waiting = new(operation.Encode(), connection.Now);
        lock (_gate)
        {
            _waiting.Enqueue(waiting);
            if (_inFlight >= SentAtOnce && _hasTimer)
            {
                return waiting.Task;
            }
        }

        _ = SendDueAsync(SentAtOnce);
        return waiting.Task;
    }

    private async Task SendDueAsync(int maxInFlight)
    {
        for (; Take(maxInFlight) is { } batch; maxInFlight = SentAtOnce)
        {
            try
            {
                Outcome[] outcomes = await connection.ProposeAsync(batch.ConvertAll(static w => w.Operation)).ConfigureAwait(false);
                for (int i = 0; i < batch.Count; i++)
                {
                    batch[i].TrySetResult(outcomes[i]);
                }
            }
            catch (Exception e)
            {
                batch.ForEach(waiting => waiting.TrySetException(e));
                TakeOverdue().ForEach(waiting => waiting.TrySetException(
                    new RaftActorsException($"Not stored: {connection.Unavailable}.", e)));
            }

            lock (_gate)
            {
                _inFlight--;
            }
        }
    }

    private async Task SendOnNextTickAsync()
    {
        try
        {
            await connection.DelayAsync(NextTick, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        catch (Exception e) when (e is OperationCanceledException or SchedulerException)
        {
            // The actor system is terminating. The commands in flight fail, and take the waiting operations along.
            return;
        }

        lock (_gate)
        {
            _hasTimer = false;
        }

        await SendDueAsync(MaxInFlight).ConfigureAwait(false);
    }

    private List<Waiting>? Take(int maxInFlight)
    {
        lock (_gate)
        {
            List<Waiting>? batch = null;
            if (_waiting.Count > 0 && _inFlight < maxInFlight)
            {
                _inFlight++;
                int count = connection.CountThatFit(_waiting.Select(static waiting => waiting.Operation));
                batch = new(count);
                while (batch.Count < count)
                {
                    batch.Add(_waiting.Dequeue());
                }
            }

            if (_waiting.Count > 0 && _inFlight < MaxInFlight && !_hasTimer)
            {
                _hasTimer = true;
                _ = SendOnNextTickAsync();
            }

            return batch;
        }
    }

    // Otherwise a long queue would take one timeout for each command to fail.
    private List<Waiting> TakeOverdue()
    {
        lock (_gate)
        {
            List<Waiting> overdue = [];
            while (_waiting.TryPeek(out Waiting? next) && connection.Now - next.Since >= connection.Timeout)
            {
                overdue.Add(_waiting.Dequeue());
            }

            return overdue;
        }
    }

    private sealed class Waiting(byte[] operation, TimeSpan since) : TaskCompletionSource<Outcome>
    {
        public byte[] Operation => operation;

        public TimeSpan Since => since;
    }
}
