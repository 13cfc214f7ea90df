using Akka.Actor;
using RaftActors.Hosting;

namespace RaftActors.Coordination.Table;

/// <summary>The state machine of the lock stream. While its member leads, a <see cref="SessionReaper"/> expires sessions.</summary>
internal sealed class LockStateMachine : IStateMachine<byte[], byte[]>, IStreamedSnapshots
{
    public const string StreamName = "raft-locks";

    public static readonly StreamId StreamId = RaftStreamOptions.IdOf(StreamName);

    // The reaper reads from another thread.
    private readonly Lock _gate = new();
    private readonly Func<TimeSpan> _clock;
    private readonly ActorSystem? _system;
    private LockTable _table = new();
    private SessionReaper? _reaper;

    public LockStateMachine(ActorSystem system)
        : this(MonotonicClock.Read) => _system = system;

    /// <summary>Without a reaper: the caller proposes what is <see cref="Overdue"/>.</summary>
    internal LockStateMachine(Func<TimeSpan> clock) => _clock = clock;

    public byte[] Apply(byte[] command) => throw new NotSupportedException("A command of the lock stream needs its log index.");

    public byte[] Apply(byte[] command, EntryId id)
    {
        LockCommand decoded;
        try
        {
            decoded = LockFormat.DecodeCommand(command);
        }
        catch (InvalidDataException e)
        {
            throw new CommandRejectedException(e.Message);
        }

        lock (_gate)
        {
            return decoded is LockCommand.Renew renew
                ? LockFormat.Encode(_table.Apply(renew, id.Index.Value, _clock()))
                : LockFormat.EncodeFreed(_table.Apply((LockCommand.Expire)decoded));
        }
    }

    public List<(LockCommand.Expire Command, string Owner)> Overdue()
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

    public void OnLeaderStart(Term term) => _reaper = _system is null ? null : new SessionReaper(_system, this);

    public void OnLeaderStop(Term term, string reason) => OnShutdown();

    public void OnShutdown()
    {
        _reaper?.Dispose();
        _reaper = null;
    }
}
