using System.Diagnostics.CodeAnalysis;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>
/// Limits the open requests of readers. They share the node's client and the voter's state machine with the writers, which would wait
/// behind thousands of them, or be refused. Thread-safe.
/// </summary>
/// <param name="connection">The connection.</param>
/// <param name="limit">The number of open requests.</param>
/// <param name="waitsForever">True to outlast any outage.</param>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim whose wait handle is never used holds nothing to release.")]
internal sealed class ReadGate(Connection connection, int limit, bool waitsForever)
{
    private readonly SemaphoreSlim _free = new(limit);
    private volatile QueryFailedException? _outage;
    private long _requests;

    /// <summary>How many requests were sent.</summary>
    public long Requests => Volatile.Read(ref _requests);

    public async Task<byte[]> ReadAsync(Request request, CancellationToken cancellation)
    {
        TimeSpan since = connection.Now;
        await _free.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            // Otherwise the requests that queue up in an outage would time out one after the other.
            if (_outage is { } outage && connection.Now - since >= connection.Timeout)
            {
                throw new RaftActorsException($"Not read: {connection.Unavailable}.", outage);
            }

            Interlocked.Increment(ref _requests);
            byte[] answer = await connection.ReadAsync(request, waitsForever, cancellation).ConfigureAwait(false);
            _outage = null;
            return answer;
        }
        catch (QueryFailedException e) when (e.Answer.CanRetry)
        {
            _outage = e;
            throw;
        }
        finally
        {
            _free.Release();
        }
    }
}
