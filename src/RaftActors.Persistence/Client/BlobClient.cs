using System.Diagnostics.CodeAnalysis;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>Uploads and downloads the values that are too large to be inline. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim whose wait handle is never used holds nothing to release.")]
internal sealed class BlobClient(Connection connection)
{
    private const int Window = 4;

    // For all uploads together, so that the writes of other actors never wait behind more than these few commands.
    private readonly SemaphoreSlim _uploads = new(Window);

    // A reader stays here for all large events of its page, so the limit on requests for pages does not bound these.
    private readonly ReadGate _live = new(connection, limit: 16, waitsForever: true);
    private readonly ReadGate _current = new(connection, limit: 32, waitsForever: false);
    private long _failedAt;

    private int PartsInMessage => connection.MessageBytes / (Limits.Part + 32);

    /// <summary>The payload with its content in a blob, if it is large.</summary>
    public async ValueTask<Payload> StoreAsync(Payload payload) =>
        payload.Content.Length <= Limits.Inline
            ? payload
            : payload with { Content = await UploadAsync(payload.Content.Inline).ConfigureAwait(false) };

    public async Task<Content> UploadAsync(ArraySegment<byte> bytes)
    {
        Content content = Content.InBlob(Random.Shared.NextInt64(1, long.MaxValue), bytes.Count);
        foreach (int[][] window in Enumerable.Range(0, content.Parts).Chunk(PartsInMessage).Chunk(Window))
        {
            await Task.WhenAll(window.Select(PutAsync)).ConfigureAwait(false);
        }

        return content;

        async Task PutAsync(int[] parts)
        {
            TimeSpan since = connection.Now;
            await _uploads.WaitAsync(connection.Terminated).ConfigureAwait(false);
            try
            {
                // Otherwise the uploads that queue up in an outage would fail one after the other.
                if (Volatile.Read(ref _failedAt) > since.Ticks && connection.Now - since >= connection.Timeout)
                {
                    throw new RaftActorsException($"Not stored: {connection.Unavailable}.");
                }

                await connection.ProposeAsync(Array.ConvertAll(parts, Encode)).ConfigureAwait(false);
            }
            catch (ProposalFailedException)
            {
                Volatile.Write(ref _failedAt, connection.Now.Ticks);
                throw;
            }
            finally
            {
                _uploads.Release();
            }
        }

        byte[] Encode(int part) => new Operation.PutPart(content.Blob, part, bytes.AsMemory()[RangeOf(part, 1, bytes.Count)]).Encode();
    }

    /// <summary>The bytes; null if the blob was deleted meanwhile.</summary>
    public async ValueTask<byte[]?> LoadAsync(Content content, bool waitsForever, CancellationToken cancellation)
    {
        if (!content.IsBlob)
        {
            return content.Inline.ToArray();
        }

        byte[] bytes = new byte[content.Length];
        foreach (int[][] window in Enumerable.Range(0, content.Parts).Chunk(PartsInMessage).Chunk(Window))
        {
            if ((await Task.WhenAll(window.Select(GetAsync)).ConfigureAwait(false)).Contains(false))
            {
                return null;
            }
        }

        return bytes;

        async Task<bool> GetAsync(int[] parts)
        {
            Request.Parts request = new(content.Blob, parts[0], parts.Length);
            byte[] found = await (waitsForever ? _live : _current).ReadAsync(request, cancellation).ConfigureAwait(false);
            Memory<byte> place = bytes.AsMemory(RangeOf(parts[0], parts.Length, bytes.Length));
            return found.Length == place.Length && found.AsMemory().TryCopyTo(place);
        }
    }

    private static Range RangeOf(int first, int count, int length) =>
        (first * Limits.Part)..Math.Min((first + count) * Limits.Part, length);
}
