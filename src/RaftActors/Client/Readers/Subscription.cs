using RaftActors.Features.Commands;

namespace RaftActors.Internal.Client.Readers;

/// <summary>A reader's position in the local member's log. It asks for one page at a time, and outlives restarts of the node.</summary>
internal sealed class Subscription(RaftStream stream, LogIndex after, PageContent content)
{
    private const int MaxFailures = 5;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);

    private LogIndex _position = after;
    private bool _isPositionChecked;
    private TimeSpan? _endsAt;

    /// <summary>
    /// A stopping host waits for its open requests. One of them may stream this subscription, so it must end; another may wait for a
    /// projection that this subscription feeds, so not at once.
    /// </summary>
    public bool IsOver => stream.Link.Gate switch
    {
        { IsStopping: true } or { Ended: true } => true,
        { IsShuttingDown: true } => stream.Clock.Now >= (_endsAt ??= stream.Clock.Now + stream.Link.Settings.StopTimeout),
        _ => false,
    };

    public static ArgumentOutOfRangeException Ahead(LogIndex after, LogIndex end) => OwnFailure.Mark(new ArgumentOutOfRangeException(
        nameof(after),
        $"The stream ends at index {end}, so position {after} is from another stream, or from before a restore. Rebuild the reader."));

    /// <exception cref="LogCompactedException">The position lies in a gap of this member's log or held commands.</exception>
    public async Task RefuseIfLostAsync(CancellationToken cancellationToken)
    {
        CommittedEntryAnswer entry = await stream.ReadCommittedAsync(_position, cancellationToken).ConfigureAwait(false);
        if (entry is CommittedEntryNotYet)
        {
            await stream.ReadBarrierAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            entry = await stream.ReadCommittedAsync(_position, cancellationToken).ConfigureAwait(false);
        }

        LogIndex? gapEnd = (entry as CommittedEntryUnavailable)?.GapEnd;
        if (entry is CommittedEntryUnavailable { GapEnd: null, IsBeforeLog: true } && _position > LogIndex.Zero)
        {
            // A member that delivers nothing at the moment cannot tell, which is no reason to refuse.
            using CancellationTokenSource limit = new(stream.Link.Settings.ElectionTimeoutMin);
            PendingCommandPage.Outcome held = await AskAsync(limit.Token).WaitAsync(cancellationToken).ConfigureAwait(false);
            gapEnd = (held as PendingCommandPage.Found)?.Page.GapEnd;
        }

        if (gapEnd is { } next)
        {
            throw LogCompactedException.Lost(_position, next);
        }
    }

    /// <summary>Continues after an index that this member has just answered a query at.</summary>
    public void MoveTo(LogIndex applied) => (_position, _isPositionChecked) = (applied, true);

    /// <summary>Waits for applied entries; null when the subscription is over.</summary>
    public async Task<CommandPage?> NextPageAsync(CancellationToken cancellationToken)
    {
        int failures = 0;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            string? finished = stream.Link.Gate.WhyFinished;
            if (IsOver)
            {
                return null;
            }

            if (finished is not null)
            {
                throw new RaftActorsException($"The subscription to {stream} has failed after index {_position}: the stream {finished}.");
            }

            switch (await AskAsync(cancellationToken).ConfigureAwait(false))
            {
                case PendingCommandPage.Found { Page.GapEnd: { } next }:
                    throw LogCompactedException.Lost(_position, next);
                case PendingCommandPage.Found found:
                    (_position, _isPositionChecked) = (found.Page.Last, true);
                    return found.Page;
                case PendingCommandPage.Compacted compacted:
                    throw new LogCompactedException(_position, compacted.Earliest, compacted.Reader);
                case PendingCommandPage.Failed failed when !failed.MayPass || ++failures >= MaxFailures:
                    throw new RaftActorsException($"The subscription to {stream} has failed after index {_position}: {failed.Reason}.");
                case PendingCommandPage.NotReached when await CheckPositionAsync(cancellationToken).ConfigureAwait(false):
                    break;
                default:
                    await Task.Delay(RetryAfter, cancellationToken).ConfigureAwait(false);
                    break;
            }
        }
    }

    private async Task<PendingCommandPage.Outcome> AskAsync(CancellationToken cancellationToken)
    {
        PendingCommandPage request = new(_position, waits: _isPositionChecked, content);
        CancellationTokenRegistration cancellation =
            cancellationToken.UnsafeRegister(static r => ((PendingCommandPage)r!).TimeOut(), request);
        stream.Link.Gate.SendUncounted(request);
        PendingCommandPage.Outcome outcome = await request.Task.ConfigureAwait(false);
        cancellation.Unregister();
        return outcome;
    }

    /// <summary>
    /// This member may only lag. But a position from another stream can be ahead of this whole stream, and waiting for its index
    /// would silently drop the commands up to there.
    /// </summary>
    private async Task<bool> CheckPositionAsync(CancellationToken cancellationToken)
    {
        if (await stream.ReadBarrierAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false) is not ReadCompleted read)
        {
            return false;
        }

        _isPositionChecked = true;
        return _position <= read.AppliedIndex ? true : throw Ahead(_position, read.AppliedIndex);
    }
}
