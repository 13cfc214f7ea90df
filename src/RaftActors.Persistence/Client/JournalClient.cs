using Akka.Actor;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>The journal as bytes, for all plugins of an actor system and for the <c>raftactors</c> tool.</summary>
internal sealed class JournalClient
{
    /// <exception cref="ArgumentException">An address is invalid.</exception>
    public JournalClient(ExtendedActorSystem system, StreamClientOptions options)
    {
        Connection = new Connection(system, options);
        OperationQueue queue = new(Connection);
        Blobs = new BlobClient(Connection);
        Events = new EventClient(Connection, queue, Blobs);
        Snapshots = new SnapshotClient(Connection, queue, Blobs);
        Pages = new PageClient(Connection);
    }

    public Connection Connection { get; }

    public BlobClient Blobs { get; }

    public EventClient Events { get; }

    public SnapshotClient Snapshots { get; }

    public PageClient Pages { get; }

    public async Task<JournalStatus> ReadStatusAsync(CancellationToken cancellation) => Binary.Decode(
        await Connection.ReadAsync(new Request.Status(), waitsForever: false, cancellation).ConfigureAwait(false), JournalStatus.Read);

    /// <summary>The snapshots of all persistence IDs, in pages: those after this one, or all.</summary>
    public async IAsyncEnumerable<SnapshotRecord[]> ReadSnapshotsAsync(SnapshotRecord? after)
    {
        while (true)
        {
            Request.NextSnapshots request = new(after?.Id ?? "", after?.SequenceNr ?? long.MinValue, Connection.MessageBytes);
            byte[] answer = await Connection.ReadAsync(request, waitsForever: false, CancellationToken.None).ConfigureAwait(false);
            if (Binary.Decode(answer, static from => from.ReadList(SnapshotRecord.Read)) is not [.., var last] page)
            {
                yield break;
            }

            yield return page;
            after = last;
        }
    }
}
