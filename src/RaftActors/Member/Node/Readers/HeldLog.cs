using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Readers;

/// <summary>
/// What this member has for named readers: its log, and before that the <see cref="HeldCommands"/> of the snapshot that it received.
/// That snapshot is the one at the log's base, and the base stays there while a reader needs it. The backup folder holds the log as a
/// reader does, unless disk space is low.
/// </summary>
internal sealed class HeldLog(
    INode node, Applying applying, MachineView machine, MachineMailbox stateMachine, Lazy<SnapshotStorage> storage, RaftClock clock)
    : ILogHolder
{
    private Task<HeldCommands?> _received = Task.FromResult<HeldCommands?>(null);
    private LogIndex _receivedAt;

    public SnapshotExtension? Extension => machine.Typed is null ? null : new(
        (header, end) =>
        {
            ReaderLease lease = new();
            _ = end.Register(lease.Dispose);
            return new HeldLogExport(node.Link, clock, storage, lease, end).ExtendAsync(header);
        },
        (log, peer) => ReaderLogLines.SentWithoutHeldLog(log, node.Link.Id, node.Link.Self, peer));

    // A member that is being rebuilt may not know the readers.
    public bool NeedsBaseSnapshot => machine.Typed is not null && (applying.HasStopped || Positions.All.Any(r => r.Position < Base));

    public HeldPositions Positions => field ??= new(IsReadable);

    private LogIndex Base => node.Core.LogBase.Index;

    private LogIndex KnownAfter => Positions.State.Ineffective.KnownAfter;

    private LogIndex EventsAfter => new(Positions.State.EventsAfter ?? 0);

    private Task<HeldCommands?> Received
    {
        get
        {
            if (_receivedAt != Base || _received.Exception is not null)
            {
                (_receivedAt, _received) = (Base, LoadAsync(Base));
            }

            return _received;
        }
    }

    /// <summary>Starts to find out what <see cref="Positions"/> would otherwise have to assume.</summary>
    public void Prepare() => _ = Positions.All;

    public void Compact(RaftInput.SnapshotTaken taken)
    {
        if (!(node.Core.Snapshot?.Last.Index >= taken.Snapshot.Last.Index))
        {
            Positions.OnTaken();
        }

        LogIndex before = Base;
        ReaderPosition[] readers = Positions.All;
        LogIndex[] backups = !taken.IsDiskLow && node.Link.BackupTail?.HoldAt(node.Now) is { } saved ? [saved] : [];
        node.Step(taken with
        {
            Readers = [.. readers.Select(r => r.Position).Concat(backups).Select(position => LogIndex.Max(position, before))],
            MaxReaderLag = node.Link.Settings.SnapshotReservedForReaders,
        });
        foreach (ReaderPosition lost in readers.Intersect(Positions.Current).Where(r => LogIndex.Max(r.Position, before) < Base))
        {
            ReaderLogLines.ReaderLeftBehind(node.Log, node.Link.Id, node.Link.Self, lost.Name, lost.Position.Value);
        }
    }

    // What a reader needs before the log is kept too: a member that is rebuilt from this one may have that part as its log.
    public void OnCompacted(LogIndex logBase) =>
        stateMachine.Tell(new ForgetOutcomes(Positions.All is [var lowest, ..] ? LogIndex.Min(lowest.Position, logBase) : logBase));

    public LogNotTruncated? ObjectTo(LogIndex firstKept)
    {
        bool lacksState = applying.HasStopped || node.Core.AppliedIndex < node.Core.Snapshot?.Last.Index;
        if (machine.Typed is not null && lacksState && firstKept > Base.Next)
        {
            return new("this member has stopped or is loading its state, and so does not know what readers hold", Base.Next);
        }

        if (firstKept > Base.Next && node.Link.BackupTail is { } tail && tail.HoldAt(node.Now) is { } saved
            && !tail.Covers(Base, firstKept.Previous))
        {
            return new($"the backup folder lacks the entries after index {saved}. Repeat the request when it works", Base.Next);
        }

        if (Positions.InUse is not [var lowest, ..] || firstKept <= FirstHeld(lowest))
        {
            return null;
        }

        string remedy = lowest.IsUnstarted ? ReaderPosition.AwaitsStart
            : Positions.Current.Contains(lowest) ? "If it is gone for good, release it (ReleaseLogAsync)"
            : "It has moved on, but a running backup or snapshot transfer has that position. Repeat the request when that has ended";
        return new($"reader '{lowest.Name}' holds the log after index {lowest.Position}. {remedy}", FirstHeld(lowest));

        LogIndex FirstHeld(ReaderPosition reader) => LogIndex.Max(reader.Position, Base).Next;
    }

    /// <summary>The lowest index after which this member can deliver every command.</summary>
    public Task<LogIndex> EarliestAsync() => EarliestAsync(EventsAfter);

    /// <summary>The answer for a position that this member's log no longer has.</summary>
    public PendingCommandPage.Compacted Compacted(LogIndex position) => new(
        LogIndex.Max(LogIndex.Max(Base, KnownAfter), EventsAfter),
        Positions.Current is [var lowest, ..] all ? all.LastOrDefault(r => r.Position <= position, lowest) : null);

    public void Take(PendingReaders request)
    {
        Positions.Add(request.Lease);
        if (node.Core.AppliedIndex < Base)
        {
            request.Answer(null);
            return;
        }

        _ = AnswerAsync(request, [.. Positions.All.Select(r => r.Position)], [.. request.Lease.Positions.Select(r => r.Position)], Base);
    }

    /// <summary>Answers a position whose events are gone.</summary>
    public async Task RefuseAsync(PendingCommandPage request) => request.Answer(await RefusalAsync(request.After).ConfigureAwait(false));

    /// <summary>Serves a position before the log.</summary>
    public void Take(PendingCommandPage request) => _ = ServeAsync(request, Received, Base, RefusalAsync(request.After));

    private static async Task ServeAsync(
        PendingCommandPage request, Task<HeldCommands?> received, LogIndex logBase, Task<PendingCommandPage.Compacted> refusal)
    {
        try
        {
            HeldCommands? held = await received.ConfigureAwait(false);
            if (held is null || request.After < held.After)
            {
                request.Answer(await refusal.ConfigureAwait(false));
                return;
            }

            await WorkScheduler.LeaveActorThread();
            (List<(LogIndex Index, byte[] Entry)> commands, LogIndex last) =
                await held.ReadAsync(request.After).ConfigureAwait(false) ?? ([], logBase);
            request.Deliver(new CommandPage(HeldCommands.ToBatches(commands), request.After.Next, last, []));
        }
        catch (Exception e)
        {
            // Snapshot store plugins may throw anything. A compaction may also have overtaken the read; the next attempt tells.
            request.Answer(new PendingCommandPage.Failed(e.FullMessage(), MayPass: true));
        }
    }

    // The node's state may be read only before the first await, here and below.
    private async Task<LogIndex> EarliestAsync(LogIndex events)
    {
        LogIndex logBase = Base;
        return LogIndex.Max(events, KnownAfter > logBase ? KnownAfter : (await Received.ConfigureAwait(false))?.After ?? logBase);
    }

    private async Task<PendingCommandPage.Compacted> RefusalAsync(LogIndex position)
    {
        (PendingCommandPage.Compacted ofLog, Task<LogIndex> earliest) = (Compacted(position), EarliestAsync());
        await ((Task)earliest).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return earliest.IsCompletedSuccessfully ? ofLog with { Earliest = await earliest.ConfigureAwait(false) } : ofLog;
    }

    private async Task AnswerAsync(PendingReaders request, LogIndex[] positions, LogIndex[] leased, LogIndex logBase)
    {
        try
        {
            // Events do not count: a snapshot has those that its readers need, even if this member has dropped them since.
            LogIndex earliest = positions.Length + leased.Length == 0 ? default : await EarliestAsync(LogIndex.Zero).ConfigureAwait(false);
            request.Answer(new([.. positions.Where(p => p >= earliest)], Array.Exists(leased, p => p < earliest) ? logBase : default));
        }
        catch (Exception)
        {
            // The snapshot store does not answer at the moment.
            request.Answer(null);
        }
    }

    private async Task<HeldCommands?> LoadAsync(LogIndex snapshot)
    {
        try
        {
            return snapshot == LogIndex.Zero || machine.Typed is null
                ? null
                : await HeldCommands.LoadAsync(storage.Value, snapshot).ConfigureAwait(false);
        }
        catch (SnapshotUnusableException e) when (!StorageTrouble.MayBeTransient(e))
        {
            // Usually the log starts between two snapshots.
            return null;
        }
    }

    private bool? IsReadable(LogIndex position) =>
        position >= Base ? true : Received is { IsCompletedSuccessfully: true } known ? known.Result?.After <= position : null;
}
