using System.Collections.Concurrent;
using RaftActors.Features.Migrations;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Published;

/// <summary>
/// The facts that a member's actors publish for other threads, and those that have to outlive the actors' restarts. Thread-safe.
/// </summary>
internal sealed class PublishedStatus(StreamContext stream)
{
    /// <summary>What is remembered about each peer, created on first use by <see cref="Peer"/>.</summary>
    private readonly ConcurrentDictionary<NodeId, PeerMemory> _peers = new();

    private volatile KnownLeader? _leader;
    private RaftTuning _tuning = RaftTuning.None;

    /// <summary>
    /// 1 while the member is in read-only mode and refuses writes as leader, otherwise 0. It is a number so that it can be exchanged
    /// atomically.
    /// </summary>
    private int _readOnly;

    /// <summary>
    /// When this stream last received something from a peer, in UTC ticks; 0 if it never has. Backs <see cref="LastPeerActivity"/>.
    /// </summary>
    private long _lastPeerActivity;

    /// <summary>The last applied log index, as a number for volatile access. Backs <see cref="AppliedIndex"/>.</summary>
    private long _applied;

    /// <summary>
    /// When the node's actor last reviewed its health, in ticks; an old value shows that it is stuck. -1 while the stream is quiesced.
    /// Backs <see cref="SilentSince"/>.
    /// </summary>
    private long _silentSince = -1;

    /// <summary>When a command's handler last threw, in ticks; -1 if none has. Backs <see cref="CommandThrewAt"/>.</summary>
    private long _commandThrewAt = -1;

    /// <summary>
    /// When a fragment of a large message last came from a peer or was acknowledged, in ticks; -1 if none has. Backs
    /// <see cref="FragmentAt"/>.
    /// </summary>
    private long _fragmentAt = -1;

    /// <summary>
    /// When the latest long rebuild of the state, which undoes a failed command, has ended, in ticks; -1 if there was none, and the maximum
    /// while one runs. Backs <see cref="RewindsUntil"/>.
    /// </summary>
    private long _rewindsUntil = -1;

    /// <summary>The first term in which this member has led since its start; 0 if it has not. Backs <see cref="FirstLedTerm"/>.</summary>
    private long _firstLedTerm;

    /// <summary>
    /// The latest leader that this member knows of, with its term and since when; null before the member has heard of any.
    /// </summary>
    public KnownLeader? Leader
    {
        get => _leader;
        set => _leader = value;
    }

    /// <summary>
    /// The index of the last entry that the state machine has reported as applied. It is published here so that the lag of readers can be
    /// measured even while their handlers hang.
    /// </summary>
    public LogIndex AppliedIndex
    {
        get => new(Volatile.Read(ref _applied));
        set => Volatile.Write(ref _applied, value.Value);
    }

    /// <summary>
    /// When the node's actor last reviewed its health, which it does every <c>election-timeout-max</c>. An old value shows that the actor
    /// is stuck. Null while the stream is quiesced; a request for its status then sets it.
    /// </summary>
    public TimeSpan? SilentSince
    {
        get => Volatile.Read(ref _silentSince) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _silentSince, value?.Ticks ?? -1);
    }

    /// <summary>
    /// True once a typed command has been applied in this process without an exception or a rejection, also in a replay. While it is false,
    /// commands that throw suggest that the whole build is broken.
    /// </summary>
    public bool HasAppliedCommand { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The state machine version of the applied entries. When an entry raises the version, this is set before any read sees the state after
    /// that entry.
    /// </summary>
    public int EffectiveVersion { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True once this member has applied typed format 3, so that commands may carry seeds for their random numbers.</summary>
    public bool AllowsSeeds { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True while this member keeps its whole node from being ready: the replay of its log since the stream's start has not been checked
    /// yet, or has failed that check.
    /// </summary>
    public bool HoldsNode { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc cref="StreamStatus.BackedUpIndex"/>
    public long BackedUpIndex { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Why this node's code waits instead of migrating the database: its build would repeat a migration that was undone. The member's
    /// health reports it. Null if it does not wait.
    /// </summary>
    public string? HeldMigration { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The limit on SQLite's steps for one command, if all commands of the stream are plain SQL; otherwise null. Backups record it, so that
    /// a tool can replay the commands without the application.
    /// </summary>
    public long? MaxSqlSteps { get; set; }

    /// <inheritdoc cref="StreamStatus.SqliteVersion"/>
    public string? SqliteVersion { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True if the state machine's latest stop was caused by an entry or a divergence. Skipping the entry or copying another member's state
    /// can repair that while the process runs.
    /// </summary>
    public bool IsStopRepairable { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True if this process has opened a store that another version of SQLite had written. The continuous backup then replaces a full
    /// backup that is older than the change.
    /// </summary>
    public bool HasChangedSqlite { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The warning for operators once this process has begun to replay restored entries with another SQLite than the one that first applied
    /// them; otherwise null.
    /// </summary>
    public string? RestoreWarning { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True once the member's replay has been checked since the stream was started. A later restart of only this member then does not keep
    /// its node from being ready; see <see cref="HoldsNode"/>.
    /// </summary>
    public bool HasReleasedNode { get; set; }

    /// <summary>
    /// When the handler of a typed command last threw, on the member's clock; null if none has. A recent time, while no command has
    /// succeeded, suggests that the whole build is broken.
    /// </summary>
    public TimeSpan? CommandThrewAt
    {
        get => Volatile.Read(ref _commandThrewAt) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _commandThrewAt, value?.Ticks ?? -1);
    }

    /// <summary>
    /// When the latest long rewind has ended, in which the member rebuilds its state to undo a failed command:
    /// <see cref="TimeSpan.MaxValue"/> while one runs, and null if there was none. Requests with the default timeout that waited behind it
    /// get more time.
    /// </summary>
    public TimeSpan? RewindsUntil
    {
        get => Volatile.Read(ref _rewindsUntil) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _rewindsUntil, value?.Ticks ?? -1);
    }

    /// <summary>
    /// The first term in which this member has led since its stream was started; null if there is none. A proposal that was forwarded in
    /// that term or a later one cannot have gone to an earlier process of this member.
    /// </summary>
    public Term? FirstLedTerm
    {
        get => Volatile.Read(ref _firstLedTerm) is > 0 and var term ? new Term(term) : null;
        set => Volatile.Write(ref _firstLedTerm, value?.Value ?? 0);
    }

    /// <summary>
    /// When a fragment of a large message last came from a peer, or was acknowledged by one; null if none has. It shows that a large
    /// transfer is making progress.
    /// </summary>
    public TimeSpan? FragmentAt
    {
        get => Volatile.Read(ref _fragmentAt) is >= 0 and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _fragmentAt, value?.Ticks ?? -1);
    }

    /// <summary>
    /// The status that the member last reported; null before the first. It stands in when the member does not answer in time.
    /// </summary>
    public StreamStatus? Last { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True if the stream lacks its quorum only because a deployment is adding or removing it, so that its node may still count as ready.
    /// It stays true until the stream, or its catalog, serves.
    /// </summary>
    public bool AwaitsRollout { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Why the stream must not be founded as a new, empty one: a backup folder shows that the cluster may have lost its data. Null unless
    /// the member is empty, and this node or a listed one has such a folder.
    /// </summary>
    public FoundingVeto? Veto { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Set when the node's actor ends so that the stream's initial file is read before the actor's next run. Cleared during that run's
    /// start, or if the file cannot be imported.
    /// </summary>
    public bool IsImportDue { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// While <see cref="IsImportDue"/>: true if the other founders have consented to the import, false if the file is read only to compare
    /// it with theirs.
    /// </summary>
    public bool IsImportAgreed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The content of the stream's initial file when it was last read for a comparison; null if it has not been.</summary>
    public FoundingFile? ComparedFile { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Which files to import differ, and the remedy. Null unless the member is empty, and waits for that reason.</summary>
    public string? FileDifference { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>A description of what the running import is doing, for the member's status; null if none runs.</summary>
    public string? ImportProgress { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// How the current migration has failed so far. It is kept here to outlive the member's restarts; only the node's actor uses it.
    /// </summary>
    public MigrationHistory Migrations { get; } = new();

    /// <summary>
    /// Work outside the member's actors, such as durable readers, that makes the member's health degraded when it is stuck.
    /// </summary>
    public WatchedWork Work { get; } = new();

    /// <summary>Tells other threads in which term this member leads, and whether its state machine has caught up in that term.</summary>
    public LeaderTerm Leading { get; } = new(stream);

    /// <summary>
    /// What this member's messages to peers carry beside its ID: its incarnation, an ID that it generates when it starts with an empty
    /// journal, and its generation, the history of the stream that a forced recovery replaces. The node's actor sets it before it sends
    /// anything.
    /// </summary>
    public FrameIdentity Identity { get; set; }

    /// <summary>
    /// True if the state machine keeps its state in a store on disk. The node's actor sets it at its start; afterwards only a move of the
    /// state between memory and disk changes it.
    /// </summary>
    public bool IsOnDisk { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True if this member was put into read-only mode, in which it refuses writes while it leads.</summary>
    public bool IsReadOnly => Volatile.Read(ref _readOnly) != 0;

    /// <summary>The wall-clock time at which this stream last received something from a peer; null if it never has.</summary>
    public DateTimeOffset? LastPeerActivity =>
        Volatile.Read(ref _lastPeerActivity) is var ticks and not 0 ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    /// <summary>
    /// The settings that were changed while the stream runs, merged into one; <see cref="RaftTuning.None"/> if there are none.
    /// </summary>
    public RaftTuning Tuning => Volatile.Read(ref _tuning);

    /// <summary>Switches read-only mode on or off. Returns true if that has changed the mode.</summary>
    public bool SetReadOnly(bool isReadOnly)
    {
        int mode = isReadOnly ? 1 : 0;
        return Interlocked.Exchange(ref _readOnly, mode) != mode;
    }

    /// <summary>
    /// Merges a change of settings into <see cref="Tuning"/>, over the earlier ones. It retries if another thread has changed them
    /// meanwhile, so that no change is lost.
    /// </summary>
    public void Tune(RaftTuning tuning)
    {
        RaftTuning before = Tuning;
        while (true)
        {
            RaftTuning found = Interlocked.CompareExchange(ref _tuning, tuning.After(before), before);
            if (ReferenceEquals(found, before))
            {
                return;
            }

            before = found;
        }
    }

    /// <summary>
    /// Returns what is remembered about a peer for as long as this stream runs, across restarts of its actors. It is created on first use.
    /// </summary>
    public PeerMemory Peer(NodeId id) =>
        _peers.GetOrAdd(id, static (_, limit) => new PeerMemory(limit), stream.Settings.UserMessageQueueBytes);

    /// <summary>Records that this stream has just received something from a peer; see <see cref="LastPeerActivity"/>.</summary>
    public void Touch(DateTimeOffset now) => Volatile.Write(ref _lastPeerActivity, now.UtcTicks);
}
