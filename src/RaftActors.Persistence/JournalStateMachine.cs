using RaftActors.Persistence.Format;
using RaftActors.Persistence.Store;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Persistence;

/// <summary>
/// The events and snapshots of all persistent actors. It sees them only as bytes, so a voter needs none of the application's types.
/// </summary>
/// <remarks>The configuration of separate voters names this class, so its name and namespace never change.</remarks>
internal sealed class JournalStateMachine : SqliteStateMachine, ITimedStateMachine<byte[], byte[]>
{
    private const string SweepTimer = "sweep";

    private static readonly byte[] SweepCommand = Operation.Command(new Operation.Sweep().Encode());

    private readonly Sql _sql;
    private readonly PendingRows _rows;
    private readonly OffsetTable _offsets;
    private readonly BlobTable _blobs;
    private readonly SnapshotTable _snapshots;
    private readonly EventTable _events;
    private readonly EventReader _reader;
    private readonly UsageReader _usage;
    private readonly Repairs _repairs;

    public JournalStateMachine()
    {
        _sql = new Sql(Connection);
        _rows = new PendingRows(_sql);
        _offsets = new OffsetTable(_sql);
        _blobs = new BlobTable(_sql);
        _snapshots = new SnapshotTable(_sql, _blobs);
        _events = new EventTable(_sql, _offsets, _blobs, _snapshots);
        _reader = new EventReader(_sql, _offsets);
        _usage = new UsageReader(_sql);
        _repairs = new Repairs(_sql, _offsets, _blobs, _snapshots);
    }

    internal override bool NeedsSeeds => false;

    internal override string WhyNoSqlChanges =>
        "Its tables depend on each other. Use 'raftactors persistence replace' or 'raftactors persistence remove'.";

    internal override IWriteBuffer WriteBuffer => _rows;

    // Its commands have limits of their own. Their steps differ between members, because one may write the rows of earlier ones.
    protected override long MaxCommandSteps => long.MaxValue;

    public override void OnVersionRaised(int previous, int current) => _sql.Execute(Schema.First);

    public byte[] Apply(byte[] command, IApplyContext context) => RejectIfMalformed(() => Apply(Operation.Decode(command), context));

    public object Query(object query) => query switch
    {
        ChangesAfter changes => _reader.Read(changes).Encode(),
        byte[] request => RejectIfMalformed(() => Answer(Request.Decode(request), Limits.Message / Limits.Part)),
        _ => throw new CommandRejectedException($"{query.GetType().Name} is not a query of RaftActors.Persistence."),
    };

    internal override bool IsDeleting() => _events.HasDeletedRows || _blobs.NextExpiry == 0;

    internal override byte[] AnswerOperator(byte[] request) =>
        RejectIfMalformed(() => Answer(Request.Decode(request), Limits.PartsForOperator));

    internal override string ApplyOperator(byte[] change, IApplyContext context) => RejectIfMalformed(() =>
    {
        // Repairs work on the tables themselves.
        _rows.Write();
        JournalStatus status = _offsets.ReadStatus();
        Step step = new(context.Now, status.Head, _rows);
        string summary = _repairs.Apply(step, Repair.Decode(change), isImporting: status.Importing.Length > 0);
        _rows.Write();
        Finish(step, context);
        return summary;
    });

    private static T RejectIfMalformed<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (MalformedException e)
        {
            throw new CommandRejectedException(e.Message);
        }
    }

    private byte[] Apply(Operation[] operations, IApplyContext context)
    {
        JournalStatus status = _offsets.ReadStatus();
        Step step = new(context.Now, Math.Max(status.Head, _rows.LastOffset), _rows);
        bool isImporting = status.Importing.Length > 0;
        if (!isImporting && Array.Exists(operations, static operation => operation is Operation.Write))
        {
            _offsets.FollowEpoch(step, context.Id.Index);
        }

        Outcome[] outcomes = Array.ConvertAll(operations, operation => Apply(step, operation, isImporting));
        Finish(step, context);
        return Outcome.Encode(outcomes);
    }

    private void Finish(Step step, IApplyContext context)
    {
        if (step.NeedsSweep || _rows.IsFull)
        {
            _rows.Write();
        }

        if (step.NeedsSweep)
        {
            Sweep(step, context);
        }
    }

    private Outcome Apply(Step step, Operation operation, bool isImporting)
    {
        switch (operation)
        {
            case Operation.Write or Operation.DeleteEvents when isImporting:
                return new(OutcomeKind.Importing);
            case Operation.Write write:
                return _events.Write(step, write);
            case Operation.DeleteEvents delete:
                return _events.Delete(step, delete.Id, delete.To, mayRaiseHighest: false);
            case Operation.SaveSnapshot save:
                return _snapshots.Save(step, save.Snapshot);
            case Operation.DeleteSnapshots delete:
                return _snapshots.Delete(step, delete.Range);
            case Operation.PutPart part:
                return _blobs.Put(step, part);
            case Operation.ImportEvent { Event.Offset: <= Limits.Offset } import when isImporting:
                return _events.Import(step, import.Event);
            case Operation.ImportDeletion import when isImporting:
                return _events.Delete(step, import.Id, import.To, mayRaiseHighest: true);
            case Operation.BeginImport begin when !isImporting && _offsets.IsEmpty(step):
                _offsets.MarkImport(step, new(begin.Source, 0));
                return default;
            case Operation.MarkImport { Head: <= Limits.Offset } mark:
                _offsets.MarkImport(step, mark);
                return default;
            case Operation.Sweep:
                step.NeedsSweep = true;
                return default;
            default:
                return new(OutcomeKind.Invalid);
        }
    }

    private void Sweep(Step step, IApplyContext context)
    {
        _events.Sweep(step);
        _blobs.Sweep(step);
        if ((_events.HasDeletedRows ? 0 : _blobs.NextExpiry) is { } due)
        {
            context.Schedule(SweepTimer, SweepCommand, new DateTimeOffset(Math.Max(due, step.Now), TimeSpan.Zero));
        }
        else
        {
            context.Cancel(SweepTimer);
        }
    }

    private byte[] Answer(Request request, int maxParts)
    {
        switch (request)
        {
            case Request.Highest when _offsets.ReadStatus().Importing.Length > 0:
                throw new CommandRejectedException(JournalStatus.ImportUnfinished);
            case Request.Highest highest:
                return Binary.Encode(to => to.WriteNumbers(Entity.Find(_sql, highest.Id).Highest));
            case Request.EventsOfId events:
                return _reader.Read(events).Encode(StoredEvent.Write);
            case Request.EventsInOrder events:
                return _reader.Read(events).Encode(StoredEvent.Write);
            case Request.Ids ids:
                return _reader.Read(ids).Encode(StoredId.Write);
            case Request.CountBack back:
                (long offset, long left) = _reader.Read(back);
                return Binary.Encode(to => to.WriteNumbers(offset, left));
            case Request.Snapshot snapshot:
                return Binary.Encode(to => to.WriteList(_snapshots.Read(snapshot.Range), SnapshotRecord.Write));
            case Request.NextSnapshots next:
                return Binary.Encode(to => to.WriteList(_snapshots.Read(next), SnapshotRecord.Write));
            case Request.Parts parts:
                return _blobs.Read(parts.Blob, parts.First, Math.Min(parts.Count, maxParts));
            case Request.Usage usage:
                return _usage.Read(usage).Encode();
            default:
                return Binary.Encode(_offsets.ReadStatus().Write);
        }
    }
}
