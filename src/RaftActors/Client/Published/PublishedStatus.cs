using System.Collections.Concurrent;
using RaftActors.Features.Migrations;
using RaftActors.Internal.Configuration;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Published;

/// <summary>What a member's actors publish for other threads, and what has to outlive their restarts. Thread-safe.</summary>
internal sealed class PublishedStatus(StreamContext stream)
{
    private readonly ConcurrentDictionary<NodeId, PeerMemory> _peers = new();
    private volatile KnownLeader? _leader;
    private RaftTuning _tuning = RaftTuning.None;
    private int _readOnly;
    private long _lastPeerActivity;
    private long _applied;
    private long _silentSince = -1;
    private long _commandThrewAt = -1;
    private long _fragmentAt = -1;
    private long _rewindsUntil = -1;
    private long _firstLedTerm;

    /// <summary>Who leads, as far as this member knows; null before it has heard of anybody.</summary>
    public KnownLeader? Leader
    {
        get => _leader;
        set => _leader = value;
    }

    /// <summary>For the lag of readers, which has to be known while their handlers hang.</summary>
    public LogIndex AppliedIndex
    {
        get => new(Volatile.Read(ref _applied));
        set => Volatile.Write(ref _applied, value.Value);
    }

    /// <summary>
    /// Since when the node's actor owes a review of its health, as it does every <c>election-timeout-max</c>. Null while the stream is
    /// quiesced and nobody has asked for its status.
    /// </summary>
    public TimeSpan? SilentSince
    {
        get => Volatile.Read(ref _silentSince) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _silentSince, value?.Ticks ?? -1);
    }

    /// <summary>A typed command has been applied in this process, also in a replay, without an exception or a rejection.</summary>
    public bool HasAppliedCommand { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The state machine version of the applied entries. It is set before a read sees the state after its raise.</summary>
    public int EffectiveVersion { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Its replay has yet to be checked since the stream was started, or has failed that check.</summary>
    public bool HoldsNode { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc cref="StreamStatus.BackedUpIndex"/>
    public long BackedUpIndex { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Why this node's code waits instead of migrating the database; null if it does not.</summary>
    public string? HeldMigration { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The limit on the work of a command, if all commands are SQL, which a tool can apply without the application.</summary>
    public long? MaxSqlSteps { get; set; }

    /// <inheritdoc cref="StreamStatus.SqliteVersion"/>
    public string? SqliteVersion { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The state machine's latest stop was at an entry or for a divergence. A skip or a copy can repair that while the process runs.
    /// </summary>
    public bool IsStopRepairable { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>This process has opened a store that another version of SQLite had written.</summary>
    public bool HasChangedSqlite { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Set once this process has begun to replay restored entries with another SQLite than the one that applied them.</summary>
    public string? RestoreWarning { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Its replay has been checked since the stream was started, so a restart of only this member keeps no node out.</summary>
    public bool HasReleasedNode { get; set; }

    /// <summary>When a typed command last threw; null if none has.</summary>
    public TimeSpan? CommandThrewAt
    {
        get => Volatile.Read(ref _commandThrewAt) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _commandThrewAt, value?.Ticks ?? -1);
    }

    /// <summary>When the latest long undo has ended: <see cref="TimeSpan.MaxValue"/> while one runs, and null if there was none.</summary>
    public TimeSpan? RewindsUntil
    {
        get => Volatile.Read(ref _rewindsUntil) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _rewindsUntil, value?.Ticks ?? -1);
    }

    /// <summary>The first term in which this member has led since its stream was started; null if there is none.</summary>
    public Term? FirstLedTerm
    {
        get => Volatile.Read(ref _firstLedTerm) is > 0 and var term ? new Term(term) : null;
        set => Volatile.Write(ref _firstLedTerm, value?.Value ?? 0);
    }

    /// <summary>When a fragment last came from a peer, or was acknowledged by one; null if none has.</summary>
    public TimeSpan? FragmentAt
    {
        get => Volatile.Read(ref _fragmentAt) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _fragmentAt, value?.Ticks ?? -1);
    }

    /// <summary>The status that the member gave last.</summary>
    public StreamStatus? Last { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The stream lacks its quorum because a deployment adds or removes it. That holds until it, or its catalog, serves.</summary>
    public bool AwaitsRollout { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Null unless the member is empty, and this node or a listed one vetoes the founding.</summary>
    public FoundingVeto? Veto { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The node has ended, so that the stream's file is imported before its next run.</summary>
    public bool IsImportDue { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>What the running import does; null if there is none.</summary>
    public string? ImportProgress { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Only for the node's actor.</summary>
    public MigrationHistory Migrations { get; } = new();

    public WatchedWork Work { get; } = new();

    /// <summary>The term in which this member leads and serves.</summary>
    public LeaderTerm Leading { get; } = new(stream);

    /// <summary>What the frames of this member say about itself. Set by the node before it sends anything.</summary>
    public FrameIdentity Identity { get; set; }

    /// <summary>The state is on disk now. Set by the node as it starts, and after that only by a move.</summary>
    public bool IsOnDisk { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>This member takes in no writes while it leads.</summary>
    public bool IsReadOnly => Volatile.Read(ref _readOnly) != 0;

    /// <summary>The last time something of this stream came from a peer, by the calendar; null when nothing did.</summary>
    public DateTimeOffset? LastPeerActivity =>
        Volatile.Read(ref _lastPeerActivity) is var ticks and not 0 ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    /// <summary>What was changed while the stream runs.</summary>
    public RaftTuning Tuning => Volatile.Read(ref _tuning);

    /// <summary>True when that changed the mode.</summary>
    public bool SetReadOnly(bool isReadOnly) => Interlocked.Exchange(ref _readOnly, isReadOnly ? 1 : 0) != (isReadOnly ? 1 : 0);

    /// <summary>Changes come one after the other.</summary>
    public void Tune(RaftTuning tuning)
    {
        RaftTuning before = Tuning;
        while (Interlocked.CompareExchange(ref _tuning, tuning.After(before), before) is var found && !ReferenceEquals(found, before))
        {
            before = found;
        }
    }

    /// <summary>What is remembered of a peer while this stream runs, whatever becomes of its actors.</summary>
    public PeerMemory Peer(NodeId id) =>
        _peers.GetOrAdd(id, static (_, limit) => new PeerMemory(limit), stream.Settings.UserMessageQueueBytes);

    /// <summary>Something of this stream came from a peer.</summary>
    public void Touch(DateTimeOffset now) => Volatile.Write(ref _lastPeerActivity, now.UtcTicks);
}
