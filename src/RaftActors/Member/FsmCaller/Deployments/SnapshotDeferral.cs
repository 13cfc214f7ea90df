using Akka.Event;
using RaftActors.Features.Machines;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>A snapshot replaces the log, so it waits while the previous build may come back and could not load it.</summary>
internal sealed class SnapshotDeferral(StreamContext stream, ILoggingAdapter log)
{
    // Also set where a snapshot is checked, beside the actor.
    private volatile bool _isDeferred;

    // Each attempt encodes the whole state, and what has entered the state rarely leaves it.
    private volatile Tuple<FinalizedForm?, string>? _unsaved;

    /// <summary>Null unless it is known without an attempt that the snapshot has to wait.</summary>
    /// <param name="state">The rules and the timers.</param>
    /// <param name="codec">Null for a byte state machine.</param>
    /// <param name="isOpaque">The application writes the bytes, so only its version can tell that their format may have changed.</param>
    public NotFinalizedException? Check(AppliedState state, FinalizedCodec? codec, bool isOpaque)
    {
        string? lack = codec?.Form is not { } form ? null
            : _unsaved is ({ } under, var known) && under == form ? known
            : form.StateLack ?? FinalizedTimers.Lack(state.Tables!.Get<TimerTable>(), codec);
        (int own, int finalized) = (state.Traits.Version, state.Rules.Value.Version);
        lack ??= isOpaque && own > finalized ? $"has version {finalized}, and may not read a snapshot of version {own}" : null;
        return lack is null ? null : Defer(NotFinalizedException.OfSnapshot(lack));
    }

    /// <summary>Notes an objection that shows only while the state is written in that form.</summary>
    public async Task WatchAsync(Task written, FinalizedForm? form)
    {
        try
        {
            await written.ConfigureAwait(false);
        }
        catch (NotFinalizedException e)
        {
            _unsaved = new(form, e.Lack);
            Defer(e);
            throw;
        }
    }

    /// <summary>True if a snapshot was waiting.</summary>
    public bool End() => Interlocked.Exchange(ref _isDeferred, false);

    private NotFinalizedException Defer(NotFinalizedException why)
    {
        if (!Interlocked.Exchange(ref _isDeferred, true))
        {
            DeferralLogLines.SnapshotDeferred(log, stream.Id, stream.Self, why.Message);
        }

        return why;
    }
}
