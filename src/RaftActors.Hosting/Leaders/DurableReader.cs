using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Hosting.Leaders;

/// <summary>Feeds an <see cref="IRaftReader{TCommand}"/> for one term of one stream. Its position is that of a named reader.</summary>
internal sealed class DurableReader<TCommand>([ServiceKey] LeaderServiceKey key, ActorSystem system, IServiceScopeFactory scopes)
    : ILeaderService
    where TCommand : notnull
{
    // Each save is an entry itself, so only many entries without a command are a reason for one.
    private const int MaxUnsavedEntries = 100;

    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(LeaderServiceHost));
    private readonly ObjectCodec _codec = new((ExtendedActorSystem)system);
    private LeaderContext _leader = null!;
    private ReaderMeasure _measure = null!;
    private LogIndex _saved;
    private TimeSpan _nextSave;
    private bool _needsSave;

    private string Name => key.Reader!;

    private RaftStream Stream => _leader.Stream;

    private NamedReader Stored => new(Stream, _codec, Name);

    /// <summary>Everything up to this index is handled.</summary>
    private LogIndex Position
    {
        get;
        set => _measure.MoveTo(field = value);
    }

    public async Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
    {
        (_leader, _measure) = (leader, ReaderMeasure.Of(leader.Stream, Name, cancellationToken));
        try
        {
            Position = _saved = await FindPositionAsync(cancellationToken).ConfigureAwait(false);
            while (await FollowAsync(cancellationToken).ConfigureAwait(false) is { } gap)
            {
                if (await TryHandOverAsync(gap, cancellationToken).ConfigureAwait(false))
                {
                    return;
                }

                await RecoverAsync(gap, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            _measure.Failed(e);
            throw;
        }
        finally
        {
            if (cancellationToken.IsCancellationRequested && _needsSave)
            {
                // In a planned move the successor waits for this, and repeats nothing. Otherwise the write is refused.
                using CancellationTokenSource limit = new(Stream.Link.Settings.ElectionTimeoutMax);
                await SaveAsync(limit.Token).ConfigureAwait(false);
            }
        }
    }

    private async Task<LogIndex> FindPositionAsync(CancellationToken cancellation)
    {
        if (await Stored.FindAsync(cancellation).ConfigureAwait(false) is { } stored)
        {
            return stored;
        }

        for (LogIndex position = LogIndex.Zero; ;)
        {
            try
            {
                await Stored.HoldAsync(position, cancellation).ConfigureAwait(false);
                return position;
            }
            catch (LogCompactedException e)
            {
                position = e.Earliest;
            }
        }
    }

    /// <summary>Returns the gap that has ended the subscription; null if the stream has stopped here.</summary>
    private async Task<LogCompactedException?> FollowAsync(CancellationToken cancellation)
    {
        Subscription subscription = new(Stream, Position, PageContent.CommandsAndEvents);
        while (true)
        {
            Task<CommandPage?> next = subscription.NextPageAsync(cancellation);
            await SaveWhileIdleAsync(next, cancellation).ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (next.Exception?.InnerException is LogCompactedException gap)
            {
                return gap;
            }

            if (await next.ConfigureAwait(false) is not { } page)
            {
                return null;
            }

            foreach (AppliedEntry entry in page.Commands())
            {
                await HandleAsync(entry, cancellation).ConfigureAwait(false);
                (Position, _needsSave) = (entry.Index, true);
                await SaveIfDueAsync(cancellation).ConfigureAwait(false);
            }

            Position = page.Last;

            // A rejected command is never delivered, but the position must pass it, or no purge could remove it from the log.
            _needsSave = _needsSave || Position - _saved >= MaxUnsavedEntries || (Position > _saved && page.HasAnyCommand);
            await SaveIfDueAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task HandleAsync(AppliedEntry entry, CancellationToken cancellation)
    {
        for (TimeSpan backoff = MinBackoff; ; backoff = Backoff.Doubled(backoff, MaxBackoff))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                await CallAsync(handler => handler.ReadAsync(entry.Decode<TCommand>(_codec), _leader, cancellation)).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                _measure.Failed(e);
                LeaderLogLines.ReaderFailed(_log, e, Name, _leader, entry.Index, backoff);
            }

            await SaveIfDueAsync(cancellation).ConfigureAwait(false);
            await Task.Delay(backoff, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// This member may be the only one that lacks the commands, for instance after damage to a snapshot file. A reader follows the leader,
    /// so a voter that still has them takes over. Returns false if there is none, or if this member does not lead.
    /// </summary>
    /// <exception cref="RaftActorsException">No voter that has them has taken over. The reader then starts again.</exception>
    private async Task<bool> TryHandOverAsync(LogCompactedException gap, CancellationToken cancellation)
    {
        if (gap.IsOfLostHistory || gap.Earliest <= Position || Stream.Link.Status.Leading.Elected == Term.Zero)
        {
            return false;
        }

        string? refusal = null;
        StreamMembership members = (await Stream.ProbeAsync(cancellation).ConfigureAwait(false)).Membership;
        foreach (Member voter in members.Members.Where(member => member.Kind == MemberKind.Voter && member.Id != Stream.NodeId))
        {
            if (!await Stored.IsReadableOnAsync(voter.Id, Position, cancellation).ConfigureAwait(false))
            {
                continue;
            }

            LeaderLogLines.ReaderHandsOver(_log, Name, _leader, Position, voter.Id);
            TransferAnswer answer = await Stream.TransferLeadershipAsync(voter.Id, null, cancellation).ConfigureAwait(false);
            if (answer is not LeadershipNotTransferred refused)
            {
                return true;
            }

            refusal = $"Member {voter.Id} has the commands that this one lacks, but has not taken over: {refused.Reason}";
        }

        if (refusal is not null)
        {
            throw new RaftActorsException(refusal);
        }

        return false;
    }

    private async Task RecoverAsync(LogCompactedException gap, CancellationToken cancellation)
    {
        LogIndex next = default;
        await CallAsync(async handler => next = await handler.RecoverAsync(gap, _leader, cancellation).ConfigureAwait(false))
            .ConfigureAwait(false);
        await Stored.HoldAsync(next, cancellation).ConfigureAwait(false);
        LeaderLogLines.ReaderContinuesAfterGap(_log, Name, _leader, gap.Position, next);
        Position = _saved = next;
    }

    private async Task CallAsync(Func<IRaftReader<TCommand>, Task> call)
    {
        _measure.MarkCaller();
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await call(scope.ServiceProvider.GetRequiredKeyedService<IRaftReader<TCommand>>(key)).ConfigureAwait(false);
        }
    }

    private async Task SaveWhileIdleAsync(Task next, CancellationToken cancellation)
    {
        while (_needsSave && !next.IsCompleted)
        {
            TimeSpan wait = TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling((_nextSave - Stream.Clock.Now).TotalMilliseconds)));
            await next.WaitAsync(wait, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            await SaveIfDueAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task SaveIfDueAsync(CancellationToken cancellation)
    {
        if (_needsSave && Stream.Clock.Now >= _nextSave)
        {
            await SaveAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task SaveAsync(CancellationToken cancellation)
    {
        try
        {
            await Stored.SaveAsync(Position, cancellation).ConfigureAwait(false);
            (_saved, _needsSave) = (Position, false);
        }
        catch (ProposalFailedException)
        {
            // The stream may be read-only or overloaded. Starting again from the stored position would only repeat commands.
        }

        _nextSave = Stream.Clock.Now + SaveInterval;
    }
}
