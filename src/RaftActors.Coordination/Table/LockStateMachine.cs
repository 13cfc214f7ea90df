using Akka.Actor;
using RaftActors.Hosting;

namespace RaftActors.Coordination.Table;

/// <summary>
/// The state machine of the lock stream. While its member leads, it wakes waiters, and runs a <see cref="SessionReaper"/>.
/// </summary>
internal sealed class LockStateMachine : IStateMachine<byte[], byte[]>, IStreamedSnapshots
{
    public const string StreamName = "raft-locks";

    public static readonly StreamId StreamId = RaftStreamOptions.IdOf(StreamName);

    // The reaper reads from another thread.
    private readonly Lock _gate = new();
    private readonly Func<TimeSpan> _clock;
    private readonly ActorSystem? _system;
    private Action<WakeUp, string>? _wake;
    private LockTable _table = new();
    private EntryId _applied;
    private SessionReaper? _reaper;

    public LockStateMachine(ActorSystem system)
        : this(MonotonicClock.Read) => _system = system;

    /// <summary>Without a reaper: the caller proposes what is <see cref="Overdue"/>, and delivers the wake-ups.</summary>
    internal LockStateMachine(Func<TimeSpan> clock, Action<WakeUp, string>? wake = null) => (_clock, _wake) = (clock, wake);

    public int StateMachineVersion => LockFormat.QueueVersion;

    public byte[] Apply(byte[] command) => throw new NotSupportedException("A command of the lock stream needs its log index and version.");

    public byte[] Apply(byte[] command, EntryId id, int version)
    {
        LockCommand decoded;
        try
        {
            decoded = LockFormat.DecodeCommand(command, version);
        }
        catch (InvalidDataException e)
        {
            throw new CommandRejectedException(e.Message);
        }

        byte[] result;
        lock (_gate)
        {
            result = decoded switch
            {
                LockCommand.Renew renew => LockFormat.Encode(_table.Apply(renew, id.Index.Value, _clock())),
                LockCommand.Expire expire => LockFormat.EncodeCount(_table.Apply(expire)),
                _ => LockFormat.EncodeCount(_table.Apply((LockCommand.PassOver)decoded)),
            };
        }

        _applied = id;
        WakeWaiters(id.Index);
        return result;
    }

    public object Query(object query)
    {
        (string name, string prefix) = LockFormat.DecodeQuery((byte[])query);
        return LockFormat.Encode(_table.List(name, prefix));
    }

    public List<(LockCommand Command, string Owner)> Overdue()
    {
        lock (_gate)
        {
            return _table.Overdue(_clock());
        }
    }

    public ulong StateHash() => _table.Hash();

    public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
        destination.WriteAsync(_table.Save(), cancellationToken).AsTask();

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        using MemoryStream snapshot = new();
        await source.CopyToAsync(snapshot, cancellationToken).ConfigureAwait(false);
        LockTable table = LockTable.Load(snapshot.ToArray(), _clock());
        lock (_gate)
        {
            _table = table;
        }
    }

    public void OnLeaderStart(Term term)
    {
        if (_system is null)
        {
            return;
        }

        lock (_gate)
        {
            _table.RestartTurns();
        }

        (_reaper, _wake) = (new SessionReaper(_system, this), new WakeUpSender(_system).Send);

        // After a restore, the last command is still one of the old cluster.
        LogIndex first = Epochs.IndexOf(term);
        WakeWaiters(Epochs.MayBeApart(Epochs.IndexOf(_applied.Term), first) ? first : _applied.Index);
    }

    public void OnLeaderStop(Term term, string reason) => OnShutdown();

    public void OnShutdown()
    {
        _reaper?.Dispose();
        (_reaper, _wake) = (null, null);
    }

    private void WakeWaiters(LogIndex reached)
    {
        foreach ((WakeUp wakeUp, string owner) in _table.TakeWakeUps(reached))
        {
            _wake?.Invoke(wakeUp, owner);
        }
    }
}
