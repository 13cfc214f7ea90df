using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>
/// Group commit: the operations that arrive while commands are in flight travel together in the next one. No timer holds them back.
/// Commands can overtake each other, so callers that need an order wait for each outcome. Thread-safe.
/// </summary>
internal sealed class OperationQueue(Connection connection)
{
    // One command is replicated while the other is applied.
    private const int MaxInFlight = 2;

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = new();
    private int _inFlight;

    public Task<Outcome> SendAsync(Operation operation)
    {
        Waiting waiting = new(operation.Encode(), connection.Now);
        lock (_gate)
        {
            _waiting.Enqueue(waiting);
            if (_inFlight == MaxInFlight)
            {
                return waiting.Task;
            }

            _inFlight++;
        }

        _ = SendAllAsync();
        return waiting.Task;
    }

    private async Task SendAllAsync()
    {
        while (Take() is { } batch)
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
        }
    }

    private List<Waiting>? Take()
    {
        lock (_gate)
        {
            if (_waiting.Count == 0)
            {
                _inFlight--;
                return null;
            }

            List<Waiting> batch = [_waiting.Dequeue()];
            int room = connection.MessageBytes - batch[0].Operation.Length;
            while (batch.Count < Limits.OperationsInCommand && _waiting.TryPeek(out Waiting? next) && (room -= next.Operation.Length) >= 0)
            {
                batch.Add(_waiting.Dequeue());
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
