using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Features.Readers;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Compaction;
using RaftActors.Internal.Databases;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;

namespace RaftActors.Internal.Subscriptions;

/// <summary>
/// What this member has for named readers: its log, and before that the <see cref="HeldCommands"/> of the snapshot that it received.
/// That snapshot is the one at the log's base, and the base stays there while a reader needs it.
/// </summary>
internal sealed class HeldLog(
    INode node, Applying applying, MachineView machine, IActorRef stateMachine, Lazy<SnapshotStorage> storage, RaftClock clock)
    : ILogHolder
{
    private readonly HashSet<ReaderLease> _leases = [];
    private Task<HeldCommands?> _received = Task.FromResult<HeldCommands?>(null);
    private LogIndex _receivedAt;

    public SnapshotExtension? Extension => machine.Typed is null ? null : new(
        (header, end) => new HeldLogExport(node.Link, clock, storage, end).ExtendAsync(header),
        (log, peer) => ReaderLogLines.SentWithoutHeldLog(log, node.Link.Id, node.Link.Self, peer));

    // A member that is being rebuilt may not know the readers.
    public bool NeedsBaseSnapshot => machine.Typed is not null && (applying.HasStopped || Readers.Any(r => r.Position < Base));

    /// <summary>The readers whose commands this member has, or may have, lowest first. A backup adds their earlier positions.</summary>
    private (string Name, LogIndex Position)[] Readers =>
        [.. Readable(All.Concat(_leases.Where(lease => !lease.IsOver).SelectMany(lease => lease.Readers)))];

    private IEnumerable<(string Name, LogIndex Position)> All =>
        machine.Readers.Positions.OrderBy(r => r.Value).Select(r => (r.Key, new LogIndex(r.Value)));

    private LogIndex Base => node.Core.LogBase.Index;

    private LogIndex KnownAfter => machine.Readers.Ineffective.KnownAfter;

    private LogIndex EventsAfter => new(machine.Readers.EventsAfter ?? 0);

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

    /// <summary>Starts to find out what <see cref="Readers"/> would otherwise have to assume.</summary>
    public void Prepare() => _ = Readers;

    /// <summary>The state machine's actor has reported a change.</summary>
    public void Learn(ReaderState readers)
    {
        machine.Readers = readers;
        UpdateLeases();
    }

    public void Compact(RaftInput.SnapshotTaken taken)
    {
        LogIndex before = Base;
        (string Name, LogIndex Position)[] readers = Readers;
        node.Step(taken with
        {
            Readers = readers.Length == 0 ? null : [.. readers.Select(r => LogIndex.Max(r.Position, before))],
            MaxReaderLag = node.Link.Settings.SnapshotReservedForReaders,
        });
        foreach ((string name, LogIndex position) in readers.Intersect(All).Where(r => LogIndex.Max(r.Position, before) < Base))
        {
            ReaderLogLines.ReaderLeftBehind(node.Log, node.Link.Id, node.Link.Self, name, position.Value);
        }
    }

    // What a reader needs before the log is kept too: a member that is rebuilt from this one may have that part as its log.
    public void OnCompacted(LogIndex logBase) =>
        stateMachine.Tell(new ForgetOutcomes(Readers is [var lowest, ..] ? LogIndex.Min(lowest.Position, logBase) : logBase));

    public LogNotTruncated? ObjectTo(LogIndex firstKept) =>
        Readers is [var (reader, position), ..] && LogIndex.Max(position, Base).Next is var held && firstKept > held
            ? new($"reader '{reader}' holds the log after index {position}. If it is gone for good, release it (ReleaseLogAsync)", held)
            : null;

    /// <summary>The lowest index after which this member can deliver every command.</summary>
    public Task<LogIndex> EarliestAsync() => EarliestAsync(Received, Base, KnownAfter, EventsAfter);

    /// <summary>The answer for a position that this member no longer has.</summary>
    public PendingCommandPage.Compacted Compacted(LogIndex position)
    {
        (string Name, LogIndex Position)[] all = [.. All];
        return new(LogIndex.Max(LogIndex.Max(Base, KnownAfter), EventsAfter))
        {
            Reader = all.Length == 0 ? null : all.LastOrDefault(r => r.Position <= position, all[0]),
        };
    }

    public void Take(PendingReaders request)
    {
        if (request.Lease is { } lease)
        {
            _leases.Add(lease);
            UpdateLeases();
        }

        // The events that a leased position needs are in the backup's snapshot, even if this member has dropped them since.
        (IEnumerable<(string Name, LogIndex Position)> readers, LogIndex events) =
            request.Lease is null ? (All, EventsAfter) : (Readers, LogIndex.Zero);
        _ = AnswerAsync(request, node.Core.AppliedIndex < Base ? null : [.. readers.Select(r => r.Position)], events);
    }

    /// <summary>Answers a position whose events are gone.</summary>
    public void Refuse(PendingCommandPage request)
    {
        PendingCommandPage.Compacted compacted = Compacted(request.After);
        _ = EarliestAsync().ContinueWith(
            found => request.Answer(found.IsCompletedSuccessfully ? compacted with { Earliest = found.Result } : compacted),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    /// <summary>Serves a position before the log.</summary>
    public void Take(PendingCommandPage request) => _ = ServeAsync(request, Received, Base, EventsAfter, Compacted(request.After));

    private static async Task<LogIndex> EarliestAsync(Task<HeldCommands?> received, LogIndex logBase, LogIndex knownAfter, LogIndex events) =>
        LogIndex.Max(events, knownAfter > logBase ? knownAfter : (await received.ConfigureAwait(false))?.After ?? logBase);

    private static async Task ServeAsync(
        PendingCommandPage request, Task<HeldCommands?> received, LogIndex logBase, LogIndex events, PendingCommandPage.Compacted compacted)
    {
        try
        {
            HeldCommands? held = await received.ConfigureAwait(false);
            if (held is null || request.After < held.After)
            {
                request.Answer(held is null ? compacted : compacted with { Earliest = LogIndex.Max(held.After, events) });
                return;
            }

            await Scheduling.LeaveActorThread();
            (List<(LogIndex Index, byte[] Entry)> commands, LogIndex last) =
                await held.ReadAsync(request.After).ConfigureAwait(false) ?? ([], logBase);
            request.Deliver(new CommandPage(HeldCommands.ToBatches(commands), request.After.Next, last, []));
        }
        catch (Exception e)
        {
            // Snapshot store plugins may throw anything. A compaction may also have overtaken the read; the next attempt tells.
            request.Answer(new PendingCommandPage.Failed(e.Message, MayPass: true));
        }
    }

    private async Task AnswerAsync(PendingReaders request, LogIndex[]? positions, LogIndex events)
    {
        try
        {
            LogIndex earliest = positions is [_, ..] ? await EarliestAsync(Received, Base, KnownAfter, events).ConfigureAwait(false) : default;
            request.Answer(positions?.Where(p => p >= earliest).ToArray());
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

    private void UpdateLeases()
    {
        _leases.RemoveWhere(static lease => lease.IsOver);
        foreach (ReaderLease lease in _leases)
        {
            lease.Readers = [.. Readable(All.Concat(lease.Readers)).DistinctBy(r => r.Name)];
        }
    }

    private IEnumerable<(string Name, LogIndex Position)> Readable(IEnumerable<(string Name, LogIndex Position)> readers) =>
        readers.Where(r => r.Position >= Base || MayHaveReceived(r.Position)).OrderBy(r => r.Position);

    private bool MayHaveReceived(LogIndex position) =>
        Received is not { IsCompletedSuccessfully: true } known || known.Result?.After <= position;
}
