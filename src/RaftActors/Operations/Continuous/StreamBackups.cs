using Akka.Event;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// The state of one member's continuous backup: what the backup folder holds of its stream, and which entries and whole backups this node
/// has to add. Only the loop of <see cref="ContinuousBackup"/> uses it, except where a member says otherwise.
/// </summary>
internal sealed class StreamBackups(
    RaftStream stream, CatalogKey? catalog, BackupSettings settings, DormantStreams dormant, ILoggingAdapter log)
{
    /// <summary>The approximate size of the entries that are read, compressed and stored together as one run of a log file.</summary>
    private const int MaxRunBytes = 1 << 20;

    /// <summary>
    /// The entries since the last whole backup cause an early new one if they exceed this size and twice that backup's, because a restore
    /// has to replay them. Streams without snapshots are exempt: their whole backup is only another copy of the log.
    /// </summary>
    private const long MinBytesForWhole = 256 << 20;

    /// <summary>
    /// How long a leader collects committed entries before it saves them. This leaves time for the write within the ten seconds of data
    /// that may be lost.
    /// </summary>
    private static readonly TimeSpan LeaderDelay = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a follower waits before it saves committed entries that the folder still lacks. By then the leader's file would be there,
    /// and the write still fits within the ten seconds of data that may be lost.
    /// </summary>
    private static readonly TimeSpan FollowerDelay = TimeSpan.FromSeconds(6);

    /// <summary>
    /// The additional delay before entries of the lock stream are saved. Leases are renewed every few seconds, and a restore ends them all.
    /// So these entries wait for the file that even an idle node writes each minute, and never count as missing.
    /// </summary>
    private static readonly TimeSpan LocksDelay = TimeSpan.FromSeconds(62);

    /// <summary>
    /// How long a follower waits for the leader to announce a needed whole backup (a copy of the stream's complete state), before it takes
    /// that backup itself.
    /// </summary>
    private static readonly TimeSpan FollowerWholeDelay = TimeSpan.FromSeconds(6);

    /// <summary>
    /// Another node's claim to be taking a whole backup is ignored once its latest log file is this old. A node that is really taking one
    /// writes a file more often.
    /// </summary>
    private static readonly TimeSpan CopyingClaimTimeout = TimeSpan.FromSeconds(40);

    /// <summary>
    /// The member's committed entries that are not in the folder yet, with their commit times. The node's actor fills it.
    /// </summary>
    private readonly BackupTail _tail = stream.Link.BackupTail!;

    /// <summary>The member's log position and role as of the last <see cref="RefreshPosition"/>.</summary>
    private BackupPosition _position;

    /// <summary>
    /// The description of the stream that this node last wrote to a log file, without its entries; null if it has written none for the
    /// current key. An unchanged row is not written again within a series of files.
    /// </summary>
    private StreamRow? _lastRow;

    /// <summary>
    /// The range of entries that the folder holds and that this member appends to, with its newest whole backup. Null until
    /// <see cref="UpdateChain"/> has found or begun one.
    /// </summary>
    private Chain? _chain;

    /// <summary>
    /// Whole backups taken before this date, in Unix milliseconds, no longer count, because files that a restore from them needs were found
    /// missing or damaged. That makes the stream take a new one. 0 while nothing was lost.
    /// </summary>
    private long _trustedSince;

    /// <summary>
    /// Set once this member has changed its version of SQLite: the last index at that time. A replay up to there may need the former
    /// version, so a whole backup with a lower index has to be replaced.
    /// </summary>
    private long? _formerSqliteUpTo;

    /// <summary>
    /// True once <see cref="UpdateChain"/> has compared this member's log with the backup folder, since the start or
    /// <see cref="ForgetChain"/>. Only before that is the member checked for having started from an old copy of its disk.
    /// </summary>
    private bool _hasReadFolder;

    /// <summary>
    /// True if the member has stopped with unsaved entries that do not continue any range of entries in the backup folder. They are given
    /// up, so that the backup loop can drop the stream.
    /// </summary>
    private bool _cannotSaveRest;

    /// <summary>
    /// Since when, on the node's clock, the stream has needed a new whole backup; null while it needs none. A follower counts from here how
    /// long it has left that backup to the leader.
    /// </summary>
    private TimeSpan? _needsWholeSince;

    /// <summary>
    /// Since when, on the node's clock, the saved entries have had no whole backup (a copy of the complete state) to start from, so that
    /// they cannot be restored; null while they have one.
    /// </summary>
    private TimeSpan? _lacksWholeSince;

    /// <summary>After a failed whole backup, this node does not claim another one before this time on its clock.</summary>
    private TimeSpan _retryWholeAt;

    /// <summary>The member on this node whose entries are backed up.</summary>
    public RaftStream Stream => stream;

    /// <summary>
    /// The stream's id, identity and generation, under which the folder keeps its entries. Set by <see cref="RefreshPosition"/>.
    /// </summary>
    public StreamKey Key { get; private set; }

    /// <summary>
    /// The leader's term while the member runs and is up to date with that leader; otherwise 0. Only with a term may the member take a
    /// whole backup, or confirm that the folder has everything that was committed.
    /// </summary>
    public long Term { get; private set; }

    /// <summary>True if the member was the stream's leader at the last <see cref="RefreshPosition"/>.</summary>
    public bool Leads => _position.Leads;

    /// <summary>
    /// True if the member leads and has not applied a committed command, as when that hangs. The followers then report that the folder
    /// lacks the command. Only this node's further log files tell a restore that it was not acknowledged.
    /// </summary>
    public bool NeedsConfirmation => Leads && Term > 0 && !IsLockStream && _position.Last < _tail.Marked;

    /// <summary>The stream's members as of the last <see cref="RefreshPosition"/>. The retention keeps their nodes' newest files.</summary>
    public IEnumerable<Member> Members => _position.Membership.Members;

    /// <summary>
    /// True from when this node claims the stream's next whole backup until that has succeeded, failed or become needless. The node's rows
    /// announce the claim, so that other nodes do not take the same backup.
    /// </summary>
    public bool IsCopying { get; private set; }

    /// <summary>Why the last whole backup failed, for the health report; null if it did not, or if none is needed any more.</summary>
    public string? WholeFailure { get; private set; }

    /// <summary>
    /// The file of the newest whole backup (a copy of the complete state) that the saved entries build on. Null if there is none, as when
    /// the folder has the log from its first entry on and needs none.
    /// </summary>
    public WholeFile? Whole =>
        _chain?.Whole is { File: { } file } root ? new(Path.Combine(settings.Folder, file), Key, root.Index, root.Time) : null;

    /// <summary>True if the member has stopped and nothing more of it can be saved, so the backup loop may drop it.</summary>
    public bool IsFinished => stream.Link.Gate.Ended && (_tail.WaitingSince is null || _cannotSaveRest || _position.HasForgottenEntries);

    /// <inheritdoc cref="RaftCore.CaughtUpAt"/>
    public LogIndex CaughtUpAt => _position.CaughtUpAt;

    /// <summary>
    /// True once the member has found or begun a range of saved entries in the backup folder (a chain) to append to. Only then do this
    /// node's log files describe the stream.
    /// </summary>
    public bool HasChain => _chain is not null;

    /// <summary>The row that this node last wrote to a log file for the stream, without its entries; null if it has written none.</summary>
    public StreamRow? LastRow => _lastRow;

    /// <summary>
    /// True if other nodes or a restore should learn of a change before the next regular log file: the range of saved entries is new or
    /// starts elsewhere, it has gained or lost its whole backup, or this node has claimed or released the next whole backup.
    /// </summary>
    public bool HasUrgentChange
    {
        get
        {
            if (_chain is null)
            {
                return false;
            }

            if (_lastRow is null)
            {
                return true;
            }

            bool hasGainedOrLostWhole = (_lastRow.Chain.Whole is null) != (_chain.Whole is null);
            return _lastRow.IsCopying != AnnouncesClaim || hasGainedOrLostWhole || _lastRow.Chain.Start != _chain.Start;
        }
    }

    /// <summary>
    /// Since when, on the node's clock, the folder has been unable to restore the member's state, because it lacks a whole backup or
    /// committed entries. Null while it can, and for a member that has neither a chain nor an up-to-date position yet.
    /// </summary>
    public TimeSpan? UnsavedSince => _lacksWholeSince ?? (_chain is null && Term == 0 ? null : _tail.WaitingSince + ExtraDelay);

    /// <summary>
    /// True while the saved entries have no whole backup (a copy of the complete state) to start from, so that none of them can be
    /// restored.
    /// </summary>
    public bool LacksWhole => _lacksWholeSince is not null;

    /// <summary>
    /// A query that hangs keeps only this member from taking the whole backup that it has claimed. Its rows then omit the claim, so that
    /// another member takes it.
    /// </summary>
    private bool AnnouncesClaim => IsCopying && stream.Link.CurrentCall is not { Kind: MachineCallKind.Query, IsHung: true };

    /// <summary>
    /// True for the stream of the distributed locks, whose entries are saved late because a restore ends all leases anyway.
    /// </summary>
    private bool IsLockStream => stream.Id == CopyStreams.Locks;

    /// <summary>True if the member keeps only the log and no state, so that it backs up nothing.</summary>
    private bool IsLogOnly => _position.Membership.Find(stream.NodeId) is { Kind: MemberKind.LogOnly };

    /// <summary>
    /// How much longer than usual entries may wait before they are saved. It is <see cref="LocksDelay"/> for the stream of the distributed
    /// locks while that runs and has saved entries before, because a restore ends all leases anyway. Otherwise it is zero. It is also zero
    /// if the next entries are only in the log, as after a restart, because they keep that from being shortened until they are saved.
    /// </summary>
    private TimeSpan ExtraDelay =>
        IsLockStream && _chain is { End: > 0 } && !stream.Link.Gate.Ended && IsInTail(_chain.End) ? LocksDelay : TimeSpan.Zero;

    /// <summary>
    /// True if the entries can be read from index 1 on, from a log that was never compacted or from the unsaved entries in memory. The
    /// backups can then begin with the empty state, and need no whole backup first.
    /// </summary>
    private bool HasLogFromStart => (!_position.HasSnapshot && _position.Base == LogIndex.Zero) || IsInTail(0);

    /// <summary>
    /// True if the member may begin a chain, a range of saved entries. It does so when it is up to date with a leader. A member that has
    /// ended, or whose state machine has stopped, will not get there, so it begins one if it has its whole log. Otherwise its acknowledged
    /// writes would stay unsaved, and a restore would not know that the stream existed.
    /// </summary>
    private bool MayBeginChain => Term > 0 || ((stream.Link.Gate.Ended || _position.HasStoppedApplying) && HasLogFromStart);

    /// <summary>Reads the position that the member's actor has published last, and starts afresh if the stream's key has changed.</summary>
    /// <returns>
    /// False if the member has nothing to back up: it has not started, is log-only, or has no committed entry. Also false while it lacks
    /// entries that it once had, because its last row must stay in the folder as the evidence of that.
    /// </returns>
    public bool RefreshPosition()
    {
        if (_tail.Position is not { } position)
        {
            return false;
        }

        if (KeyOf(position) != Key)
        {
            // After a forced recovery, the last row of the former generation must no longer say that nothing has been committed since.
            if (_lastRow is { } former)
            {
                dormant.Add(former);
            }

            ForgetChain();
        }

        _position = position;
        Key = KeyOf(position);
        Term = stream.Link.Gate.Node is null ? 0 : position.Term.Value;
        if (IsLogOnly)
        {
            _tail.OnSaved(_tail.Marked);
            return false;
        }

        return position.Last > LogIndex.Zero && !position.HasForgottenEntries;
    }

    /// <summary>
    /// Has the node's log files list a stream that started with a log, until it has a range of saved entries. That may take long, as when
    /// it has no leader, and a restore must report the gap. A tenant needs no such row, because its catalog lists it.
    /// </summary>
    /// <param name="isFirstFile">
    /// True for the first file of this process, which lists the streams that were founded since its start too. A node that dies before its
    /// next file recognizes its folder by their rows.
    /// </param>
    public void ListIfUnsaved(bool isFirstFile)
    {
        bool hasEntries = _tail.Recovered > LogIndex.Zero || (isFirstFile && _position.Last > LogIndex.Zero);
        bool hasOlderState = hasEntries && Key != default && !IsLogOnly;
        if (hasOlderState && _chain is null && catalog is null)
        {
            dormant.AddIfUnlisted(NewRow(Chain.None));
        }
    }

    /// <summary>
    /// Sets the member's <see cref="StreamStatus.BackedUpIndex"/> to the highest index that the folder can restore, whichever node has
    /// saved it. This also works before the member has committed anything. The lock stream always reports 0.
    /// </summary>
    public void PublishBackedUp(FolderView view)
    {
        StreamKey key = new(stream.Id.Value, stream.Link.Status.Identity.Stream.Value, stream.Link.Status.Identity.Generation.Value);
        Chain[] chains = [.. view.ChainsOf(key).Append(key == Key ? _chain : null).OfType<Chain>()];
        stream.Link.Status.BackedUpIndex = IsLockStream ? 0 : chains.Max(static chain => chain.Whole is null ? 0 : (long?)chain.End) ?? 0;
    }

    /// <summary>True if the member still has this identity and generation; a forced recovery changes the latter. Thread-safe.</summary>
    public bool HasKey(StreamKey key) => KeyOf(_tail.Position!.Value) == key;

    /// <summary>Forgets what the folder holds of the stream, after its key or this node's folder has changed.</summary>
    public void ForgetChain()
    {
        _chain = null;
        _lastRow = null;
        _hasReadFolder = false;
        _formerSqliteUpTo = null;
        _tail.OnSaved(LogIndex.Zero);
    }

    /// <summary>
    /// Stops relying on whole backups taken before a date in Unix milliseconds, because files that a restore from them needs are missing or
    /// damaged. The stream then gets a new whole backup.
    /// </summary>
    public void DistrustWholesBefore(long date) => _trustedSince = Math.Max(_trustedSince, date);

    /// <summary>
    /// Stops relying on the stream's newest whole backup, whose file is gone, and on all older ones, so that a new one is taken.
    /// </summary>
    public void DistrustCurrentWhole() => DistrustWholesBefore(_chain!.Whole!.Time + 1);

    /// <summary>
    /// The stream's latest row in a node's folder if this member wrote it with its present disk (incarnation); otherwise null.
    /// </summary>
    public StreamRow? OwnRowIn(NodeRows node) =>
        node.Rows.GetValueOrDefault(Key) is { } row && row.Incarnation == _position.Incarnation ? row : null;

    /// <summary>
    /// True if the member has started with a shorter log than its own last row reports, as from an old copy of its disk, and no leader has
    /// sent it the rest. Its next entries would then differ from those in the folder. This is checked until the folder has been read once.
    /// </summary>
    public bool IsRewound(NodeRows own) =>
        !_hasReadFolder && OwnRowIn(own) is { } row && row.Durable > _tail.Recovered?.Value && row.Durable > CaughtUpAt.Value;

    /// <summary>
    /// True if unsaved entries have waited long enough to be written to the folder now. In the final round before the node stops, they need
    /// not wait at all.
    /// </summary>
    public bool IsDue(TimeSpan now, bool isFinal)
    {
        // A running member that has found no chain has to wait until it may begin one.
        bool maySave = _chain is not null || !_hasReadFolder || stream.Link.Gate.Ended || MayBeginChain;
        if (!maySave)
        {
            return false;
        }

        TimeSpan delay = ExtraDelay + (_position.Leads ? LeaderDelay : FollowerDelay);
        return now - _tail.WaitingSince >= (isFinal ? TimeSpan.Zero : delay);
    }

    /// <summary>
    /// Brings the stream's chain, the range of its entries that the folder holds without a gap, up to date with what all nodes have saved.
    /// It begins a new chain if entries are due and this member cannot continue any, and decides whether this node takes the next whole
    /// backup.
    /// </summary>
    /// <param name="cluster">The latest rows in the folders of this cluster's nodes.</param>
    /// <param name="now">The time on the node's clock.</param>
    /// <param name="date">The date, in Unix milliseconds.</param>
    /// <param name="isFinal">True in the last round before the node stops.</param>
    public void UpdateChain(NodeRows[] cluster, TimeSpan now, long date, bool isFinal)
    {
        bool isDue = IsDue(now, isFinal);
        _hasReadFolder = true;
        IEnumerable<Chain?> listed = cluster.Select(node => node.Rows.GetValueOrDefault(Key)?.Chain).Where(chain => chain != Chain.None);
        Chain[] saved = [.. listed.Append(_chain).OfType<Chain>().OrderBy(chain => chain.End)];
        Chain? chosen = ChooseChain(saved, isDue, date);
        _cannotSaveRest = isDue && stream.Link.Gate.Ended && (chosen is null || !MayContinue(chosen));
        if (chosen is null)
        {
            return;
        }

        _chain = MergeTouching(chosen, saved);
        if (_formerSqliteUpTo is null && stream.Link.Status.HasChangedSqlite)
        {
            _formerSqliteUpTo = Math.Max(_chain.End, _position.Last.Value);
        }

        _tail.OnSaved(new LogIndex(_chain.End));
        _lacksWholeSince = _chain.Whole is null ? _lacksWholeSince ?? now : null;
        ClaimWholeIfNeeded(cluster, now, date);
    }

    /// <summary>
    /// Records that this node has completed a whole backup, which restores of the later entries now start from, and releases its claim. The
    /// backup is ignored if the stream's key has changed meanwhile, or if it ends before the range of saved entries starts.
    /// </summary>
    public void OnWholeTaken(StreamKey key, Chain.WholeBackup whole)
    {
        IsCopying = false;
        if (key == Key && whole.Index >= _chain?.Start)
        {
            _chain = _chain with { Whole = whole, Bytes = 0 };
            _trustedSince = Math.Min(_trustedSince, whole.Time);
            _needsWholeSince = null;
            _lacksWholeSince = null;
            WholeFailure = null;
        }
    }

    /// <summary>Releases this node's claim on the next whole backup after an attempt has failed.</summary>
    /// <param name="reason">For the health report; null if the backup is not at fault, as when the stream has lost its leader.</param>
    /// <param name="retryAt">Until this time on the node's clock, the backup is left to the other members.</param>
    public void OnWholeFailed(string? reason, TimeSpan retryAt)
    {
        IsCopying = false;
        WholeFailure = reason;
        _retryWholeAt = retryAt;
    }

    /// <summary>Reads and encodes the unsaved entries, and returns the stream's row for the next log file.</summary>
    /// <param name="maxBytes">About how many bytes of entries it may take.</param>
    /// <param name="isRequired">True if the file begins a series, and so needs a row even if nothing has changed.</param>
    /// <param name="now">The time on the node's clock.</param>
    /// <param name="runs">The encoded runs of entries are appended to this list.</param>
    /// <returns>Null if the stream has no chain yet, or if its last row still holds and none is required.</returns>
    public async Task<StreamRow?> NextRowAsync(long maxBytes, bool isRequired, TimeSpan now, List<byte[]> runs)
    {
        if (_chain is not { } chain)
        {
            return null;
        }

        List<StreamRow.Run> added = [];
        List<SkippedEntry> skips = [];
        List<StreamRow.Migration> migrations = [];
        while (maxBytes > 0 && chain.End < _position.Last.Value)
        {
            List<EntryBatch> batches = await ReadNextRunAsync(new LogIndex(chain.End)).ConfigureAwait(false);
            if (batches.Count == 0)
            {
                break;
            }

            (StreamRow.Run run, byte[] bytes) = LogFile.Encode(_tail.MarksOf(chain.End, batches[^1].LastIndex.Value), batches);
            skips.AddRange(batches.Select(LogRules.Of).OfType<LogRules>()
                .SelectMany(rules => rules.Skipped.Select(entry => new SkippedEntry(entry, rules.Failure))));
            migrations.AddRange(batches.SelectMany(batch => LoggedMigrations.In(batch, stream.Link.Status.MaxSqlSteps is not null)));
            added.Add(run);
            runs.Add(bytes);
            chain = chain with { End = run.Last, Bytes = chain.Bytes + run.Size };
            maxBytes -= run.Size;
        }

        StreamRow row = RowWithoutEntries(chain, now);
        if (added.Count == 0)
        {
            return isRequired || row != _lastRow ? row : null;
        }

        skips = [.. skips.Union(_tail.SkipsUpTo(new LogIndex(chain.End)))];
        return row with
        {
            Runs = [.. added],
            Skips = skips.Count == 0 ? null : [.. skips.Select(skip => new StreamRow.Skip(skip.Index.Value, skip.Failure))],
            Migrations = migrations.Count == 0 ? null : [.. migrations],
        };
    }

    /// <summary>
    /// Records that the log file with this row is durable: the saved entries now end where the row says, and their copies in memory are
    /// freed.
    /// </summary>
    public void OnWritten(StreamRow row)
    {
        _lastRow = row.WithoutEntries();
        _chain = row.Chain;
        _tail.OnSaved(new LogIndex(row.Chain.End));
    }

    /// <summary>Frees all entries that the member keeps in memory for the backup, when the backup loop drops the stream.</summary>
    public void End() => _tail.OnSaved(new LogIndex(long.MaxValue));

    /// <summary>The key under which the folder keeps this stream's entries at a position. It changes with a forced recovery.</summary>
    private StreamKey KeyOf(BackupPosition position) => new(stream.Id.Value, position.Identity.Value, position.Generation.Value);

    /// <summary>True if the entry after this index is among the committed entries that the member keeps in memory for the backup.</summary>
    private bool IsInTail(long after) => _tail.Read(new LogIndex(after), 1).Batches.Count > 0;

    /// <summary>
    /// Chooses the chain (a range of saved entries without a gap) that this stream's next entries are appended to: the current one, else
    /// one that a node has saved. If neither can be continued, it begins a new one, provided that entries are due and
    /// <see cref="MayBeginChain"/> holds. Otherwise the current chain stays, which may be null.
    /// </summary>
    private Chain? ChooseChain(Chain[] saved, bool isDue, long date)
    {
        if (_chain is not null && MayContinue(_chain))
        {
            return _chain;
        }

        if (Array.Find(saved, MayContinue) is { } savedByAnyNode)
        {
            return savedByAnyNode;
        }

        return isDue && MayBeginChain ? BeginChain(saved.LastOrDefault(), date) : _chain;
    }

    /// <summary>
    /// True if this member can extend a range of saved entries without a gap: the range already has all its entries, or the next entry is
    /// still in memory, or in the log of a member that still runs.
    /// </summary>
    private bool MayContinue(Chain chain) => chain.End >= _position.Last.Value || IsInTail(chain.End)
        || (chain.End >= _position.Base.Value && !stream.Link.Gate.Ended);

    /// <summary>
    /// Extends a range of saved entries by all ranges in <c>saved</c> that overlap or adjoin it, directly or through others. These are
    /// sorted by their ends, so one pass upwards and one downwards find them all. Whole backups that no longer count are dropped.
    /// </summary>
    private Chain MergeTouching(Chain chain, Chain[] saved)
    {
        foreach (Chain other in saved.Concat(Enumerable.Reverse(saved)))
        {
            chain = WithoutDistrustedWhole(chain);
            if (chain.Touches(other))
            {
                chain = chain.Merge(WithoutDistrustedWhole(other));
            }
        }

        return chain;
    }

    /// <summary>
    /// Returns a range of saved entries without its whole backup if that predates files which were found missing or damaged, so that a new
    /// one is taken. Otherwise it returns the range unchanged.
    /// </summary>
    private Chain WithoutDistrustedWhole(Chain chain) => chain.Whole?.Time < _trustedSince ? chain with { Whole = null } : chain;

    /// <summary>
    /// Claims the next whole backup for this node if the stream needs one and no other node has claimed it. A follower first gives the
    /// leader time to do so. A claim that has become needless is released. A member that is not up to date with a leader, or is pausing
    /// after a failed attempt, claims nothing.
    /// </summary>
    private void ClaimWholeIfNeeded(NodeRows[] cluster, TimeSpan now, long date)
    {
        if (!NeedsWhole(date))
        {
            _needsWholeSince = null;
            WholeFailure = null;
            IsCopying = false;
            return;
        }

        _needsWholeSince ??= now;
        bool isAble = Term > 0 && now >= _retryWholeAt;
        bool isOwnTurn = _position.Leads || now - _needsWholeSince >= FollowerWholeDelay;
        if (!IsCopying && isAble && isOwnTurn && !cluster.Any(HasClaimed))
        {
            IsCopying = true;
        }

        // A node that was removed from the stream will never complete its claim.
        bool HasClaimed(NodeRows node) => node.Node != stream.NodeId && _position.Membership.Find(node.Node) is not null
            && node.Rows.GetValueOrDefault(Key) is { IsCopying: true }
            && Math.Abs(date - node.Last!.Time) < CopyingClaimTimeout.TotalMilliseconds;
    }

    /// <summary>
    /// True if the chain needs a new whole backup: it has none, its backup predates a change of the state machine's or SQLite's version, or
    /// entries follow that backup and it is too old or they are too many to replay.
    /// </summary>
    private bool NeedsWhole(long date)
    {
        if (_chain is not { } chain)
        {
            return false;
        }

        if (chain.Whole is not { } whole || whole.Version < _position.Version || whole.Index < _formerSqliteUpTo)
        {
            return true;
        }

        bool isOld = Math.Abs(date - whole.Time) >= settings.WholeInterval.TotalMilliseconds;
        bool isReplayLong = _position.HasSnapshot && chain.Bytes > Math.Max(MinBytesForWhole, 2 * whole.Bytes);
        return chain.End > whole.Index && (isOld || isReplayLong);
    }

    /// <summary>
    /// Builds the row that describes the member and its saved entries in a log file's header. A row that has a term and is not behind
    /// promises a restore that nothing after those entries has been committed, so a member that cannot be sure of that leaves the term out.
    /// </summary>
    private StreamRow RowWithoutEntries(Chain chain, TimeSpan now)
    {
        // A leader answers for an entry only when it has applied it, but a follower that is slow to apply must not deny the entry.
        bool follows = Term > 0 && !Leads;
        LogIndex inherited = LogIndex.Min(_position.LastAtElection, _tail.Marked);
        LogIndex mayBeAcknowledged = follows ? _tail.Marked : LogIndex.Max(_tail.Position!.Value.Last, inherited);
        bool isBehind = !IsLockStream && chain.End < mayBeAcknowledged.Value;

        // Until a new leader has committed its log, it does not know how much of that its predecessor has acknowledged.
        bool mayLackCommit = follows ? now > _position.KnownUntil : inherited < _position.LastAtElection;
        bool isInDoubt = !isBehind && mayLackCommit;
        return NewRow(chain) with
        {
            SqliteVersion = stream.Link.Status.SqliteVersion,
            Durable = _position.Durable.Value,
            DurableTerm = _position.DurableTerm.Value,
            Term = isInDoubt ? 0 : Term,
            Slack = follows ? BackupFeed.FollowerSlack(stream.Link.Settings) : 0,
            BehindSince = isBehind ? _tail.MarksOf(chain.End, chain.End + 1)[0].After : null,
            IsCopying = AnnouncesClaim,
        };
    }

    /// <summary>Builds a row that identifies the stream and this member, and promises nothing beyond the saved entries.</summary>
    private StreamRow NewRow(Chain chain) => new()
    {
        Key = Key,
        Chain = chain,
        Name = stream.Definition.Name,
        Catalog = catalog,
        IsCatalog = stream.Definition.IsCatalog,
        IsTyped = _position.IsTyped,
        MaxSqlSteps = stream.Link.Status.MaxSqlSteps,
        Incarnation = _position.Incarnation,
    };

    /// <summary>
    /// Begins a new chain, the range of entries that the folder holds without a gap. With the log from its first entry on, the chain starts
    /// from the empty state and needs no whole backup. Otherwise it starts after the member's last entry, and cannot be restored until it
    /// has one.
    /// </summary>
    /// <param name="broken">The furthest chain in the folder, which cannot be continued; its gap is logged. Null if there is none.</param>
    /// <param name="date">The date, in Unix milliseconds.</param>
    private Chain BeginChain(Chain? broken, long date)
    {
        if (HasLogFromStart)
        {
            return new Chain(0, 0, new Chain.WholeBackup(0, date, _position.Version, 0, null), 0);
        }

        if (broken is not null)
        {
            BackupLogLines.Gap(log, stream.Definition.Label, broken.End, _position.Base.Value);
        }

        return new Chain(_position.Last.Value, _position.Last.Value, null, 0);
    }

    /// <summary>
    /// Reads about <see cref="MaxRunBytes"/> of the committed entries after an index: from the tail, or from the member's log if the tail
    /// lacks them. The result is empty if they cannot be read now.
    /// </summary>
    private async Task<List<EntryBatch>> ReadNextRunAsync(LogIndex after)
    {
        (IReadOnlyList<EntryBatch> found, LogIndex last) = _tail.Read(after, MaxRunBytes);
        if (found.Count == 0)
        {
            PendingLogPage request = new(after.Next, _position.Last, MaxRunBytes);
            found = await stream.AskAsync(request, stream.Link.Settings.ClientTimeout, CancellationToken.None).ConfigureAwait(false);
            last = _position.Last;
        }

        return JoinBatches(found, after, LogIndex.Min(last, _position.Last));
    }

    /// <summary>
    /// Cuts the consecutive entries after one index up to another out of these batches, and joins them into as few batches as possible. It
    /// stops at the first entry that is missing.
    /// </summary>
    private List<EntryBatch> JoinBatches(IReadOnlyList<EntryBatch> found, LogIndex after, LogIndex last)
    {
        List<EntryBatch> batches = [];
        BatchJoiner joiner = BatchJoiner.For(stream.Link.Settings);
        for (int i = 0; i < found.Count && after < last && found[i].FirstIndex <= after.Next; i++)
        {
            // A batch that was committed in part may have been replaced from there on by the next one.
            LogIndex end = LogIndex.Min(found[i].LastIndex, last);
            if (i + 1 < found.Count)
            {
                end = LogIndex.Min(end, found[i + 1].FirstIndex.Previous);
            }

            if (end <= after)
            {
                continue;
            }

            EntryBatch batch = found[i].Slice(after.Next, end);
            if (!joiner.TryAdd(batch))
            {
                batches.Add(joiner.Take());
                joiner.TryAdd(batch);
            }

            after = end;
        }

        return joiner.Count == 0 ? batches : [.. batches, joiner.Take()];
    }
}
