using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;
using RaftActors.Features.Timers;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>The tables and sessions of one member, in memory or on disk, and what its node knows of them.</summary>
internal sealed class TableMember
{
    public static readonly FeatureOptions Defaults = new()
    {
        HeartbeatInterval = default,
        ElectionTimeoutMin = default,
        ElectionTimeoutMax = default,
        LongestSilence = default,
        StateCheckInterval = default,
        SnapshotRetryInterval = default,
        SnapshotTimeout = default,
        IdempotencyKeyRetention = default,
        MaxIdempotencyBytes = null,
        MaxTimerBytes = null,
        MaxEntrySize = 0,
        MaxBatchEntries = 0,
        MaxBatchBytes = 0,
        SnapshotReservedEntries = 10_000,
        SnapshotReservedForReaders = 1 << 30,
    };

    private SessionRecords? _sessionRecords;

    public TableMember(MemoryRecords? records = null, long applied = 0)
    {
        Records = records;
        if (records is not null)
        {
            Open(applied);
        }
    }

    public MemoryRecords? Records { get; }

    public FeatureOptions Options { get; set; } = Defaults;

    public StreamTables Tables { get; } = new();

    public SessionTable Sessions { get; private set; } = new();

    public TimerTable Timers => Tables.Get<TimerTable>();

    public IneffectiveEntries Ineffective => Tables.Get<ReaderTable>().Ineffective;

    public EmittedEvents Events => Tables.Get<ReaderTable>().Events;

    public long Time { get; private set; }

    public long? KeysBlockedBy { get; private set; }

    public TimersChanged TimerState { get; private set; } = new(null, IsFull: false);

    public ReaderState Readers { get; private set; } = ReaderState.Empty;

    public int Warnings { get; private set; }

    public void Open(long applied)
    {
        Sessions = (_sessionRecords = new(Records!)).Load();
        Tables.Open(Records!, new LogIndex(applied));
        Publish();
    }

    /// <summary>Returns the <see cref="MemoryRecords.Work"/> that it took.</summary>
    public long Batch(Action apply)
    {
        long before = Records?.Work ?? 0;
        if (Records is null)
        {
            apply();
        }
        else
        {
            Records.InBatch(() =>
            {
                apply();
                _sessionRecords!.Flush(Sessions);
                Tables.Flush();
            });
        }

        Publish();
        return (Records?.Work ?? 0) - before;
    }

    /// <summary>Admits a command with a key, and remembers it if it is new.</summary>
    public NotApplied? UseKey(string key, long time, long retention, byte[]? reply = null, string? outline = null, byte flags = 0)
    {
        NotApplied? verdict = Tables.Admit(new(time, flags, EnvelopeKind.Idempotent, retention, key, default));
        if (verdict is null)
        {
            Tables.Get<IdempotencyTable>().Add(new(Tables.Time, (ulong)time, key, reply ?? [], outline));
        }

        return verdict;
    }

    public SessionDecision UseSession(long index, ulong session, ulong serial, byte[] result)
    {
        SessionVerdict verdict = Sessions.Begin(new EntryId(new Term(1), new LogIndex(index)), session, serial);
        if (verdict.Decision == SessionDecision.Apply)
        {
            Sessions.Complete(verdict.Result!, result);
        }

        return verdict.Decision;
    }

    public void Publish()
    {
        EffectQueue effects = new();
        Tables.Publish(effects, Options);
        while (effects.TakeEffect() is { } effect)
        {
            IFeatureInput? input = (effect as FeatureEffect.Post)?.Input;
            Warnings += effect is FeatureEffect.WriteLog ? 1 : 0;
            Time = (input as TimeAdvanced)?.Time ?? Time;
            KeysBlockedBy = input is KeysChanged keys ? keys.BlockedBy : KeysBlockedBy;
            TimerState = input as TimersChanged ?? TimerState;
            Readers = input as ReaderState ?? Readers;
        }
    }
}
