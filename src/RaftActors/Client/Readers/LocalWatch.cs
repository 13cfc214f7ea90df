using RaftActors.Internal.Client.Codecs;

namespace RaftActors.Internal.Client.Readers;

/// <summary>One caller's wait on the member of its own node.</summary>
internal sealed class LocalWatch(RaftStream stream, ObjectCodec codec) : StreamWatch(codec, stream.Clock)
{
    private readonly Subscription _changes = new(stream, LogIndex.Zero, PageContent.Index);

    public override bool IsOver => _changes.IsOver;

    protected override Task<ReadAnswer> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        stream.QueryAsync(query, ReadConsistency.Linearizable, cancellation);

    protected override async Task ChangeAsync(LogIndex after, CancellationToken cancellation)
    {
        _changes.MoveTo(after);
        try
        {
            await _changes.NextPageAsync(cancellation).ConfigureAwait(false);
        }
        catch (RaftActorsException e)
        {
            throw new QueryFailedException(new ReadFailed(e.Message, NodeId.None, CanRetry: false));
        }
    }
}
