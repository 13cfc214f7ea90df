using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// One member's continuous backup. It decides when the member's entries are due, and keeps its parts in step: what the folder holds, the
/// claim on the next whole backup, and the rows. Only the loop of <see cref="ContinuousBackup"/> uses it, except where a member says
/// otherwise.
/// </summary>
internal sealed class StreamBackups
{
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

    private readonly BackedUpMember _member;
    private readonly DormantStreams _dormant;

    /// <summary>True if a catalog has created the stream.</summary>
    private readonly bool _isTenant;

    /// <summary>
    /// True once <see cref="UpdateChain"/> has compared this member's log with the backup folder, since the start or
    /// <see cref="ForgetChain"/>. Only before that is the member checked for having started from an old copy of its disk.
    /// </summary>
    private bool _hasReadFolder;

    public StreamBackups(RaftStream stream, CatalogKey? catalog, BackupSettings settings, DormantStreams dormant, ILoggingAdapter log)
    {
        _member = new BackedUpMember(stream);
        _dormant = dormant;
        _isTenant = catalog is not null;
        Saved = new SavedChain(_member, settings, log);
        Claim = new WholeClaim(_member);
        Rows = new RowBuilder(_member, catalog, Saved, Claim);
    }

    /// <summary>What the folder holds of the stream.</summary>
    public SavedChain Saved { get; }

    /// <summary>Whether this node takes the stream's next whole backup.</summary>
    public WholeClaim Claim { get; }

    /// <summary>The stream's rows in this node's log files.</summary>
    public RowBuilder Rows { get; }

    /// <summary>The member on this node whose entries are backed up.</summary>
    public RaftStream Stream => _member.Stream;

    /// <inheritdoc cref="BackedUpMember.Key"/>
    public StreamKey Key => _member.Key;

    /// <inheritdoc cref="BackedUpMember.Term"/>
    public long Term => _member.Term;

    /// <summary>True if the member was the stream's leader at the last <see cref="RefreshPosition"/>.</summary>
    public bool Leads => _member.Position.Leads;

    /// <summary>
    /// True if the member leads and has not applied a committed command, as when that hangs. The followers then report that the folder
    /// lacks the command. Only this node's further log files tell a restore that it was not acknowledged.
    /// </summary>
    public bool NeedsConfirmation => Leads && Term > 0 && !_member.IsLockStream && _member.Position.Last < _member.Tail.Marked;

    /// <summary>The stream's members as of the last <see cref="RefreshPosition"/>. The retention keeps their nodes' newest files.</summary>
    public IEnumerable<Member> Members => _member.Position.Membership.Members;

    /// <summary>True if the member has stopped and nothing more of it can be saved, so the backup loop may drop it.</summary>
    public bool IsFinished =>
        _member.HasEnded && (_member.Tail.WaitingSince is null || Saved.CannotSaveRest || _member.Position.HasForgottenEntries);

    /// <inheritdoc cref="RaftCore.CaughtUpAt"/>
    public LogIndex CaughtUpAt => _member.Position.CaughtUpAt;

    /// <summary>
    /// True once the member has found or begun a range of saved entries in the backup folder (a chain) to append to. Only then do this
    /// node's log files describe the stream.
    /// </summary>
    public bool HasChain => Saved.Current is not null;

    /// <summary>
    /// Since when, on the node's clock, the folder has been unable to restore the member's state, because it lacks a whole backup or
    /// committed entries. Null while it can, and for a member that has neither a chain nor an up-to-date position yet.
    /// </summary>
    public TimeSpan? UnsavedSince =>
        Saved.LacksWholeSince ?? (Saved.Current is null && Term == 0 ? null : _member.Tail.WaitingSince + ExtraDelay);

    /// <summary>
    /// How much longer than usual entries may wait before they are saved. It is <see cref="LocksDelay"/> for the stream of the distributed
    /// locks while that runs and has saved entries before, because a restore ends all leases anyway. Otherwise it is zero. It is also zero
    /// if the next entries are only in the log, as after a restart, because they keep that from being shortened until they are saved.
    /// </summary>
    private TimeSpan ExtraDelay =>
        _member.IsLockStream && Saved.Current is { End: > 0 } chain && !_member.HasEnded && _member.IsInTail(chain.End)
            ? LocksDelay
            : TimeSpan.Zero;

    /// <summary>Reads the position that the member's actor has published last, and starts afresh if the stream's key has changed.</summary>
    /// <returns>
    /// False if the member has nothing to back up: it has not started, is log-only, or has no committed entry. Also false while it lacks
    /// entries that it once had, because its last row must stay in the folder as the evidence of that.
    /// </returns>
    public bool RefreshPosition()
    {
        if (_member.Tail.Position is not { } position)
        {
            return false;
        }

        if (_member.KeyOf(position) != Key)
        {
            // After a forced recovery, the last row of the former generation must no longer say that nothing has been committed since.
            if (Rows.Last is { } former)
            {
                _dormant.Add(former);
            }

            ForgetChain();
        }

        _member.MoveTo(position);
        if (_member.IsLogOnly)
        {
            _member.Tail.OnSaved(_member.Tail.Marked);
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
        bool hasEntries = _member.Tail.Recovered > LogIndex.Zero || (isFirstFile && _member.Position.Last > LogIndex.Zero);
        bool hasOlderState = hasEntries && Key != default && !_member.IsLogOnly;
        if (hasOlderState && Saved.Current is null && !_isTenant)
        {
            _dormant.AddIfUnlisted(Rows.Placeholder());
        }
    }

    /// <summary>
    /// Sets the member's <see cref="StreamStatus.BackedUpIndex"/> to the highest index that the folder can restore, whichever node has
    /// saved it. This also works before the member has committed anything. The lock stream always reports 0.
    /// </summary>
    public void PublishBackedUp(FolderView view)
    {
        PublishedStatus status = _member.Link.Status;
        StreamKey key = new(Stream.Id.Value, status.Identity.Stream.Value, status.Identity.Generation.Value);
        Chain[] chains = [.. view.ChainsOf(key).Append(key == Key ? Saved.Current : null).OfType<Chain>()];
        status.BackedUpIndex = _member.IsLockStream ? 0 : chains.Max(static chain => chain.Whole is null ? 0 : (long?)chain.End) ?? 0;
    }

    /// <summary>True if the member still has this identity and generation; a forced recovery changes the latter. Thread-safe.</summary>
    public bool HasKey(StreamKey key) => _member.KeyOf(_member.Tail.Position!.Value) == key;

    /// <summary>Forgets what the folder holds of the stream, after its key or this node's folder has changed.</summary>
    public void ForgetChain()
    {
        _hasReadFolder = false;
        Rows.Forget();
        Saved.Forget();
    }

    /// <summary>
    /// The stream's latest row in a node's folder if this member wrote it with its present disk (incarnation); otherwise null.
    /// </summary>
    public StreamRow? OwnRowIn(NodeRows node) =>
        node.Rows.GetValueOrDefault(Key) is { } row && row.Incarnation == _member.Position.Incarnation ? row : null;

    /// <summary>
    /// True if the member has started with a shorter log than its own last row reports, as from an old copy of its disk, and no leader has
    /// sent it the rest. Its next entries would then differ from those in the folder. This is checked until the folder has been read once.
    /// </summary>
    public bool IsRewound(NodeRows own) =>
        !_hasReadFolder && OwnRowIn(own) is { } row && row.Durable > _member.Tail.Recovered?.Value && row.Durable > CaughtUpAt.Value;

    /// <summary>
    /// True if unsaved entries have waited long enough to be written to the folder now. In the final round before the node stops, they need
    /// not wait at all.
    /// </summary>
    public bool IsDue(TimeSpan now, bool isFinal)
    {
        // A running member that has found no chain has to wait until it may begin one.
        bool maySave = Saved.Current is not null || !_hasReadFolder || _member.HasEnded || Saved.MayBegin;
        if (!maySave)
        {
            return false;
        }

        TimeSpan delay = ExtraDelay + (Leads ? LeaderDelay : FollowerDelay);
        return now - _member.Tail.WaitingSince >= (isFinal ? TimeSpan.Zero : delay);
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
        if (!Saved.TryUpdate(cluster, isDue, now, date))
        {
            return;
        }

        if (Saved.NeedsWhole(date))
        {
            Claim.OnNeeded(cluster, now, date);
        }
        else
        {
            Claim.OnNeedless();
        }
    }

    /// <summary>
    /// Records that this node has completed a whole backup, which restores of the later entries now start from, and releases its claim. The
    /// backup is ignored if the stream's key has changed meanwhile, or if it ends before the range of saved entries starts.
    /// </summary>
    public void OnWholeTaken(StreamKey key, Chain.WholeBackup whole)
    {
        if (key == Key && Saved.TryAdopt(whole))
        {
            Claim.OnNeedless();
        }
        else
        {
            Claim.Release();
        }
    }

    /// <summary>Frees all entries that the member keeps in memory for the backup, when the backup loop drops the stream.</summary>
    public void End() => _member.Tail.OnSaved(new LogIndex(long.MaxValue));
}
