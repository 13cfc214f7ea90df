using Akka.Actor;
using RaftActors.Features;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Replaces a state in memory that a command or a migration may have half changed: a new instance loads an earlier state, and replays the
/// log up to the applied index. It then keeps a copy of the state, because failures come in series and the next rewind can start there.
/// The <see cref="ReplayGuard"/> stops the member if the result is not the state that it had.
/// </summary>
internal sealed class StateRewind(CallerContext context, GuardedMachine machine)
{
    // A shorter rewind is no reason for callers to wait past their timeout.
    private static readonly TimeSpan Negligible = TimeSpan.FromMilliseconds(10);

    private Action _onRewound = null!;
    private LogIndex _at;
    private int _version;
    private RateLimitedLog _progress = null!;
    private OutcomeTrail _outcomes = null!;
    private bool _cannotCopy;

    private PublishedStatus Status => context.Link.Status;

    private IRewindable Memory => machine.Typed!.Memory;

    /// <param name="onRewound">Called when the mode is <see cref="ApplyState.Applying"/> again, or has failed.</param>
    public void Begin(Action onRewound)
    {
        (TimeSpan began, TimeSpan? previous) = (context.Clock.Now, Status.RewindsUntil);
        Status.RewindsUntil = TimeSpan.MaxValue;
        _onRewound = () =>
        {
            Status.RewindsUntil = context.Clock.Now - began >= Negligible ? context.Clock.Now : previous;
            onRewound();
        };
        Start();
    }

    public async Task StartFromAsync(ReplayFromSnapshot start)
    {
        try
        {
            bool hasSnapshot = start.Index > LogIndex.Zero;
            if (TryRenew(start.Index, 0, hasSnapshot) && hasSnapshot)
            {
                StoredSnapshotHeader header = await start.Storage.Value.LoadHeaderAsync(_at).ConfigureAwait(true);
                SnapshotReadStream source = new(start.Storage.Value, header);
                await SnapshotContent.ReadPrefixAsync(source, rules => _version = rules.Version, []).ConfigureAwait(true);
                await machine.Instance.LoadSnapshotAsync(source, machine.Ending).ConfigureAwait(true);
                machine.Replays.OnReplayed(_at, _outcomes);
            }
        }
        catch (Exception e) when (e is not CallAbandonedException)
        {
            // A newer snapshot may have replaced this one meanwhile.
            context.Node.Tell(new ReplayFailed(e.FullMessage(), start.Index, machine.Applied));
            return;
        }

        Continue();
    }

    public void Replay(ReplayEntries entries) => Step(() =>
    {
        foreach (EntryBatch batch in entries.Batches)
        {
            LogIndex last = LogIndex.Min(batch.LastIndex, machine.Applied);
            while (_at < last && !machine.HasFailed)
            {
                LogIndex to = machine.Replays.Mark.Latest?.Index is { } mark && mark > _at ? LogIndex.Min(mark, last) : last;
                (_version, _at) = (Memory.Replay(new EntryRun(batch, _at.Next, to), _version, _outcomes), to);
                machine.Replays.OnReplayed(_at, _outcomes);
            }
        }

        if (_progress.MayWrite(context.Clock.Now, out _))
        {
            FailureLogLines.Rewinding(context.Log, context.Id, context.NodeId, _at, machine.Applied);
        }
    });

    private void Start()
    {
        _progress = RateLimitedLog.ForProgress(context.Clock.Now);
        machine.Replays.BeforeRewind();
        machine.Enter(machine.Mode.BeginRewind());
        if (machine.HasFailed)
        {
            _onRewound();
            return;
        }

        if (Memory.Copy is not { } copy || copy.Index < Memory.KnownAfter)
        {
            context.Node.Tell(new ReplayWanted(null, machine.Applied));
            return;
        }

        Step(() =>
        {
            if (TryRenew(copy.Index, copy.Version, loadsState: true))
            {
                Memory.LoadCopy();
                machine.Replays.OnReplayed(_at, _outcomes);
            }
        });
    }

    private bool TryRenew(LogIndex at, int version, bool loadsState)
    {
        (_at, _version, _outcomes) = (at, version, new());
        machine.Renew(loadsState);
        return !machine.HasFailed;
    }

    private void Step(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e) when (e is not CallAbandonedException)
        {
            context.Node.Tell(new ReplayFailed(e.FullMessage()));
            return;
        }

        Continue();
    }

    private void Continue()
    {
        if (machine.HasFailed)
        {
            _onRewound();
        }
        else if (_at < Memory.KnownAfter)
        {
            context.Node.Tell(new ReplayFailed($"it no longer knows which entries after {_at} took effect", _at, machine.Applied));
        }
        else if (_at < machine.Applied)
        {
            context.Node.Tell(new ReplayWanted(_at, machine.Applied));
        }
        else
        {
            Invariant.That(_at == machine.Applied, $"An undo has replayed up to {_at}, and not to {machine.Applied}.");
            machine.Replays.OnSaving();
            TakeCopy();
            if (!machine.Replays.TryEndRewind())
            {
                Start();
                return;
            }

            machine.Call(machine.Leadership.Introduce, "a callback of the state machine failed");
            machine.Enter(machine.Mode.EndRewind());
            _onRewound();
        }
    }

    private void TakeCopy()
    {
        try
        {
            Memory.TakeCopy(_at, _version);
        }
        catch (Exception e)
        {
            // Copying changes nothing, so only the next rewind is slower.
            if (!_cannotCopy)
            {
                _cannotCopy = true;
                FailureLogLines.NotCopied(context.Log, e, context.Id, context.NodeId);
            }
        }
    }
}
