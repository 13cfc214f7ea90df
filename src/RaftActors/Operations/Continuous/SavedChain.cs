using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// What the backup folder holds of one member's stream: the chain, a range of entries without a gap, that the member appends to, and the
/// whole backup that those entries build on.
/// </summary>
internal sealed class SavedChain(BackedUpMember member, BackupSettings settings, ILoggingAdapter log)
{
    /// <summary>
    /// The entries since the last whole backup cause an early new one if they exceed this size and twice that backup's, because a restore
    /// has to replay them. Streams without snapshots are exempt: their whole backup is only another copy of the log.
    /// </summary>
    private const long MinBytesForWhole = 256 << 20;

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
    /// The chain that the member appends to. Null until <see cref="TryUpdate"/> has found or begun one. Only with a chain do this node's
    /// log files describe the stream.
    /// </summary>
    public Chain? Current { get; private set; }

    /// <summary>
    /// Since when, on the node's clock, the saved entries have had no whole backup (a copy of the complete state) to start from, so that
    /// they cannot be restored; null while they have one.
    /// </summary>
    public TimeSpan? LacksWholeSince { get; private set; }

    /// <summary>
    /// True while the saved entries have no whole backup (a copy of the complete state) to start from, so that none of them can be
    /// restored.
    /// </summary>
    public bool LacksWhole => LacksWholeSince is not null;

    /// <summary>
    /// The file of the newest whole backup (a copy of the complete state) that the saved entries build on. Null if there is none, as when
    /// the folder has the log from its first entry on and needs none.
    /// </summary>
    public WholeFile? Whole =>
        Current?.Whole is { File: { } file } root ? new(Path.Combine(settings.Folder, file), member.Key, root.Index, root.Time) : null;

    /// <summary>
    /// True if the member may begin a chain, a range of saved entries. It does so when it is up to date with a leader. A member that has
    /// ended, or whose state machine has stopped, will not get there, so it begins one if it has its whole log. Otherwise its acknowledged
    /// writes would stay unsaved, and a restore would not know that the stream existed.
    /// </summary>
    public bool MayBegin => member.Term > 0 || ((member.HasEnded || member.Position.HasStoppedApplying) && member.HasLogFromStart);

    /// <summary>
    /// True if the member has stopped with unsaved entries that do not continue any range of entries in the backup folder. They are given
    /// up, so that the backup loop can drop the stream.
    /// </summary>
    public bool CannotSaveRest { get; private set; }

    /// <summary>
    /// Brings the chain up to date with what all nodes have saved, and frees the member's entries in memory up to its end. It begins a new
    /// chain if entries are due and this member cannot continue any. Returns false if there is still no chain.
    /// </summary>
    /// <param name="cluster">The latest rows in the folders of this cluster's nodes.</param>
    /// <param name="isDue">True if unsaved entries have waited long enough to be written now.</param>
    /// <param name="now">The time on the node's clock.</param>
    /// <param name="date">The date, in Unix milliseconds.</param>
    public bool TryUpdate(NodeRows[] cluster, bool isDue, TimeSpan now, long date)
    {
        // An empty chain without a whole backup offers nothing to continue, whether or not its row is a placeholder.
        IEnumerable<Chain?> listed =
            cluster.Select(node => node.Rows.GetValueOrDefault(member.Key)?.Chain).Where(chain => chain != Chain.None);
        Chain[] saved = [.. listed.Append(Current).OfType<Chain>().OrderBy(chain => chain.End)];
        Chain? chosen = Choose(saved, isDue, date);
        CannotSaveRest = isDue && member.HasEnded && (chosen is null || !MayContinue(chosen));
        if (chosen is null)
        {
            return false;
        }

        Current = MergeTouching(chosen, saved);
        if (_formerSqliteUpTo is null && member.Link.Status.HasChangedSqlite)
        {
            _formerSqliteUpTo = Math.Max(Current.End, member.Position.Last.Value);
        }

        member.Tail.OnSaved(new LogIndex(Current.End));
        LacksWholeSince = Current.Whole is null ? LacksWholeSince ?? now : null;
        return true;
    }

    /// <summary>Records that this node has saved entries up to the end of this chain, and frees their copies in memory.</summary>
    public void OnWritten(Chain extended)
    {
        Current = extended;
        member.Tail.OnSaved(new LogIndex(extended.End));
    }

    /// <summary>
    /// Lets restores of the later entries start from a new whole backup. Returns false if that ends before the chain starts.
    /// </summary>
    public bool TryAdopt(Chain.WholeBackup whole)
    {
        if (Current is null || whole.Index < Current.Start)
        {
            return false;
        }

        Current = Current with { Whole = whole, Bytes = 0 };
        _trustedSince = Math.Min(_trustedSince, whole.Time);
        LacksWholeSince = null;
        return true;
    }

    /// <summary>Forgets the chain, so that all of the member's entries count as unsaved again.</summary>
    public void Forget()
    {
        Current = null;
        _formerSqliteUpTo = null;
        member.Tail.OnSaved(LogIndex.Zero);
    }

    /// <summary>
    /// Stops relying on whole backups taken before a date in Unix milliseconds, because files that a restore from them needs are missing or
    /// damaged. The stream then gets a new whole backup.
    /// </summary>
    public void DistrustWholesBefore(long date) => _trustedSince = Math.Max(_trustedSince, date);

    /// <summary>
    /// Stops relying on the stream's newest whole backup, whose file is gone, and on all older ones, so that a new one is taken.
    /// </summary>
    public void DistrustCurrentWhole() => DistrustWholesBefore(Current!.Whole!.Time + 1);

    /// <summary>
    /// True if the chain needs a new whole backup: it has none, its backup predates a change of the state machine's or SQLite's version, or
    /// entries follow that backup and it is too old or they are too many to replay.
    /// </summary>
    public bool NeedsWhole(long date)
    {
        if (Current is not { } chain)
        {
            return false;
        }

        if (chain.Whole is not { } whole || whole.Version < member.Position.Version || whole.Index < _formerSqliteUpTo)
        {
            return true;
        }

        bool isOld = Math.Abs(date - whole.Time) >= settings.WholeInterval.TotalMilliseconds;
        bool isReplayLong = member.Position.HasSnapshot && chain.Bytes > Math.Max(MinBytesForWhole, 2 * whole.Bytes);
        return chain.End > whole.Index && (isOld || isReplayLong);
    }

    /// <summary>
    /// Chooses the chain (a range of saved entries without a gap) that this stream's next entries are appended to: the current one, else
    /// one that a node has saved. If neither can be continued, it begins a new one, provided that entries are due and
    /// <see cref="MayBegin"/> holds. Otherwise the current chain stays, which may be null.
    /// </summary>
    private Chain? Choose(Chain[] saved, bool isDue, long date)
    {
        if (Current is not null && MayContinue(Current))
        {
            return Current;
        }

        if (Array.Find(saved, MayContinue) is { } savedByAnyNode)
        {
            return savedByAnyNode;
        }

        return isDue && MayBegin ? Begin(saved.LastOrDefault(), date) : Current;
    }

    /// <summary>
    /// True if this member can extend a range of saved entries without a gap: the range already has all its entries, or the next entry is
    /// still in memory, or in the log of a member that still runs.
    /// </summary>
    private bool MayContinue(Chain chain) => chain.End >= member.Position.Last.Value || member.IsInTail(chain.End)
        || (chain.End >= member.Position.Base.Value && !member.HasEnded);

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
    /// Begins a new chain, the range of entries that the folder holds without a gap. With the log from its first entry on, the chain starts
    /// from the empty state and needs no whole backup. Otherwise it starts after the member's last entry, and cannot be restored until it
    /// has one.
    /// </summary>
    /// <param name="broken">The furthest chain in the folder, which cannot be continued; its gap is logged. Null if there is none.</param>
    /// <param name="date">The date, in Unix milliseconds.</param>
    private Chain Begin(Chain? broken, long date)
    {
        if (member.HasLogFromStart)
        {
            return new Chain(0, 0, new Chain.WholeBackup(0, date, member.Position.Version, 0, null), 0);
        }

        if (broken is not null)
        {
            BackupLogLines.Gap(log, member.Stream.Definition.Label, broken.End, member.Position.Base.Value);
        }

        return new Chain(member.Position.Last.Value, member.Position.Last.Value, null, 0);
    }
}
