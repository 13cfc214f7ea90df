using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>What it takes, besides the log, to make exactly the same calls to a state machine again. Most commands add nothing.</summary>
internal sealed class MemoryHistory<TCommand, TResult>(
    TypedStateMachine<TCommand, TResult> adapter, ApplyContext context, MachineCodec codec, IneffectiveEntries ineffective) : IRewindable
    where TCommand : notnull
{
    private Dictionary<LogIndex, (long Time, List<string>? RefusedTimers)> _notes = [];
    private LogIndex _trimmedTo;
    private object? _state;

    public LogIndex KnownAfter => ineffective.KnownAfter;

    public (LogIndex Index, int Version)? Copy { get; private set; }

    public OutcomeTrail Trail { get; } = new();

    public FailedCommand? Failed => context.Failed;

    private IObjectSnapshots? Snapshots => adapter.Machine is IObjectSnapshots snapshots and not IStreamedSnapshots ? snapshots : null;

    /// <summary>The handler has run although the entry counts as ineffective, or has seen something that the entry does not say.</summary>
    public void Note(LogIndex entry, long time, List<string>? refusedTimers) => _notes[entry] = (time, refusedTimers);

    /// <summary>Forgets what has left the log.</summary>
    public void Trim()
    {
        if (_trimmedTo != KnownAfter)
        {
            _trimmedTo = KnownAfter;
            _notes = new(_notes.Where(note => note.Key > _trimmedTo));
            if (Copy?.Index < _trimmedTo)
            {
                DropCopy();
            }
        }
    }

    public void DropCopy() => (Copy, _state) = (null, null);

    public void LoadCopy()
    {
        ((IObjectSnapshots)adapter.Machine).LoadObject(_state!);
        DropCopy();
    }

    public object? CopyState() => Snapshots is { } snapshots ? codec.CopyState(snapshots.SaveObject()) : null;

    public InitialState? SaveInitialState() => Snapshots is { } snapshots ? new(codec, snapshots) : null;

    public ulong? Hash(object machine, bool onlyIfSmall)
    {
        if (adapter.OwnHash is not null)
        {
            return ((IStateMachine<TCommand, TResult>)machine).StateHash();
        }

        Func<CancellationToken, ulong?> digest = codec.BeginDigest(((IObjectSnapshots)machine).SaveObject, out bool isLarge);
        return isLarge && onlyIfSmall ? null : digest(CancellationToken.None);
    }

    public void TakeCopy(LogIndex applied, int version)
    {
        if (CopyState() is { } state)
        {
            (_state, Copy) = (state, (applied, version));
            Trail.OnCopy();
        }
    }

    public int Replay(EntryRun run, int version, OutcomeTrail outcomes)
    {
        if (LogRules.Of(run.Batch) is { Version: var raised } && raised > version)
        {
            adapter.OnVersionRaised(version, raised);
            return raised;
        }

        foreach (LogEntry entry in run.Batch)
        {
            bool isNoted = _notes.TryGetValue(entry.Id.Index, out var note);
            if (entry.Kind == EntryKind.Normal && run.Contains(entry.Id.Index) && (isNoted || !ineffective.Contains(entry.Id.Index)))
            {
                CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
                long? time = isNoted && envelope.Time is not null ? note.Time : envelope.Time;
                byte[] reply =
                    context.Replay(adapter.Machine, CommandVersion.Unwrap(envelope.Command), entry.Id, version, time, note.RefusedTimers);
                outcomes.Add(entry.Id.Index, ObjectCodec.IsRejection(reply) ? null : context.Outcome, context.CountsFields);
            }
        }

        return version;
    }

    public void Repeat(FailedCommand command)
    {
        try
        {
            context.Replay(adapter.Machine, command.Encoded, command.Id, command.Version, command.Time, command.RefusedTimers);
        }
        catch (Exception)
        {
            // The failure was reported the first time.
            context.Reset();
        }
    }
}
