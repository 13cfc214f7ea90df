using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Reads and records a reader's position.</summary>
internal sealed class NamedReader(RaftStream stream, ObjectCodec codec, string name)
{
    /// <summary>The position as this member has applied it; null if there is none.</summary>
    public async Task<LogIndex?> FindAsync(CancellationToken cancellation)
    {
        // Leader services start in the middle of a batch, before the node has heard of the positions in it.
        if (await stream.ReadBarrierAsync(ReadConsistency.Stale, cancellation).ConfigureAwait(false) is ReadFailed failed)
        {
            throw new QueryFailedException(failed);
        }

        PendingReaderPosition request = new(name);
        stream.Link.Gate.SendUncounted(request);
        long stored = await request.Task.WaitAsync(cancellation).ConfigureAwait(false)
            ?? throw new RaftActorsException($"The position of reader '{name}' cannot be read: the member is stopping.");
        return stored < 0 ? null : new LogIndex(stored);
    }

    /// <summary>Records any position, or <see cref="CommandEnvelope.Released"/>.</summary>
    /// <exception cref="LogCompactedException">A member lacks the commands after it, or a restore has lost it.</exception>
    public async Task HoldAsync(LogIndex position, CancellationToken cancellation)
    {
        await new Subscription(stream, position, PageContent.Commands).RefuseIfLostAsync(cancellation).ConfigureAwait(false);
        bool isNew = position.Value != CommandEnvelope.Released
            && await CheckAsync(position, LogIndex.Zero, cancellation).ConfigureAwait(false);
        LogIndex recorded = await SaveAsync(position, cancellation).ConfigureAwait(false);
        if (isNew)
        {
            // A member may have compacted its log just before it learned of the reader.
            await CheckAsync(position, recorded, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Records a position without checks, which one that was reached by reading does not need. Returns the entry.</summary>
    public async Task<LogIndex> SaveAsync(LogIndex position, CancellationToken cancellation)
    {
        byte[] data = CommandEnvelope.Wrap(EnvelopeKind.Reader, position.Value, name, []);
        ProposalAnswer answer = await stream.ProposeAsync(data, null, cancellation).ConfigureAwait(false);
        TypedAnswers.ResultOf<object?>(codec, answer);
        return ((ProposalCommitted)answer).Index;
    }

    /// <summary>True if that member confirms in time that it has the commands after the position.</summary>
    public Task<bool> IsReadableOnAsync(NodeId member, LogIndex position, CancellationToken cancellation)
    {
        HoldRequest request = new(name, position, LogIndex.Zero) { Only = member };
        PendingFeatureRequest<bool> check = new(request, static (answer, _) => answer is HoldAnswer { Lacking.IsNone: true });
        return stream.AskAsync(check, stream.Link.Settings.ElectionTimeoutMin, cancellation);
    }

    /// <summary>Returns whether all members had to be asked.</summary>
    private async Task<bool> CheckAsync(LogIndex position, LogIndex recorded, CancellationToken cancellation)
    {
        // Silence is no objection, but then the position has to be checked again when it is recorded.
        PendingFeatureRequest<HoldAnswer> check =
            new(new HoldRequest(name, position, recorded), static (answer, _) => answer as HoldAnswer ?? new HoldAnswer(IsNew: true));
        HoldAnswer found = await stream.AskAsync(check, stream.Link.Settings.ElectionTimeoutMin, cancellation).ConfigureAwait(false);
        return found.Lacking.IsNone ? found.IsNew : throw new LogCompactedException(name, position, found.Lacking, found.Earliest);
    }
}
