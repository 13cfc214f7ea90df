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
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>What the backup folder holds of one member's stream, and what this node has to add. Only for the loop of the writer.</summary>
internal sealed class StreamBackups(
    RaftStream stream, CatalogKey? catalog, BackupSettings settings, DormantStreams dormant, ILoggingAdapter log)
{
    private const int RunBytes = 1 << 20;

    /// <summary>
    /// A restore replays the entries since a whole backup, so that many of them cause a new one. Not so for a stream without snapshots,
    /// whose whole backup is only another copy of its log.
    /// </summary>
    private const long MinBytesForWhole = 256 << 20;

    // A follower waits until the leader's file would be there. Both leave time for the write within the ten seconds that may be lost.
    private static readonly TimeSpan LeaderDelay = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan FollowerDelay = TimeSpan.FromSeconds(6);

    /// <summary>
    /// Leases are renewed every few seconds, and a restore ends them all. So the entries of the locks wait for the file that even an idle
    /// node writes, and never count as missing.
    /// </summary>
    private static readonly TimeSpan LocksDelay = TimeSpan.FromSeconds(62);

    /// <summary>How long a follower leaves a whole backup to the leader.</summary>
    private static readonly TimeSpan FollowerPatience = TimeSpan.FromSeconds(6);

    /// <summary>A node that says that it is copying writes a file more often than this.</summary>
    private static readonly TimeSpan CopyingExpires = TimeSpan.FromSeconds(40);

    private readonly BackupTail _tail = stream.Link.BackupTail!;
    private BackupPosition _position;
    private StreamRow? _written;
    private Chain? _chain;
    private long _trustedSince;

    // Once this member has changed its SQLite: the end of the chain at that time. A replay up to there may need the former version.
    private long? _formerSqliteUpTo;

    // What was committed when this member began to lead. Its predecessor may have acknowledged that.
    private LogIndex _inherited;
    private bool _hasLooked;
    private bool _isCutOff;
    private TimeSpan? _wantsWholeSince;
    private TimeSpan? _unrootedSince;
    private TimeSpan _retryAt;

    public RaftStream Stream => stream;

    public StreamKey Key { get; private set; }

    /// <inheritdoc cref="StreamRow.Term"/>
    public long Term { get; private set; }

    public bool Leads => _position.Leads;

    public IEnumerable<Member> Members => _position.Membership.Members;

    /// <summary>This node has taken on the next whole backup.</summary>
    public bool IsCopying { get; private set; }

    /// <summary>Why the last whole backup has failed, as long as one is needed.</summary>
    public string? WhyNoWhole { get; private set; }

    /// <summary>The whole backup that the chain begins with.</summary>
    public WholeFile? Whole =>
        _chain?.Whole is { File: { } file } root ? new(Path.Combine(settings.Folder, file), Key, root.Index, root.Time) : null;

    /// <summary>The member has stopped, and nothing of it is left to save.</summary>
    public bool IsOver => stream.Link.Gate.Ended && (_tail.WaitingSince is null || _isCutOff);

    public bool HasChain => _chain is not null;

    public StreamRow? LastRow => _written;

    /// <summary>The others, or a restore, should learn of a change before the next regular file.</summary>
    public bool HasNews => _chain is not null && (_written is not { Chain: var known } || _written.IsCopying != IsCopying
        || (known.Whole is null) != (_chain.Whole is null) || known.Start != _chain.Start);

    /// <summary>Since when the folder cannot restore the member's state; null while it can.</summary>
    public TimeSpan? UnsavedSince => _unrootedSince ?? (_chain is null && Term == 0 ? null : _tail.WaitingSince + ExtraDelay);

    public bool IsUnrooted => _unrootedSince is not null;

    private bool HoldsLocks => stream.Id == CopyStreams.Locks;

    private TimeSpan ExtraDelay => HoldsLocks && _chain is { End: > 0 } && !stream.Link.Gate.Ended ? LocksDelay : TimeSpan.Zero;

    private bool HasAllEntries => (!_position.HasSnapshot && _position.Base == LogIndex.Zero) || IsInTail(0);

    /// <summary>Takes over the member's position. False if it has nothing to back up.</summary>
    public bool Update()
    {
        if (_tail.Position is not { } position)
        {
            return false;
        }

        if (KeyOf(position) != Key)
        {
            // After a forced recovery, the last row of the former generation must no longer say that nothing has been committed since.
            if (_written is { } former)
            {
                dormant.Add(former);
            }

            Forget();
        }

        _inherited = position.Leads && (!_position.Leads || position.Term != _position.Term) ? _tail.Marked : _inherited;
        (_position, Key, Term) = (position, KeyOf(position), stream.Link.Gate.Node is null ? 0 : position.Term.Value);
        if (position.Membership.Find(stream.NodeId) is { Kind: MemberKind.LogOnly })
        {
            _tail.OnSaved(_tail.Marked);
            return false;
        }

        return position.Last > LogIndex.Zero;
    }

    /// <summary>Tells the member's status how far the folder can restore it, also before it has committed anything.</summary>
    public void PublishBackedUp(FolderView view)
    {
        StreamKey key = new(stream.Id.Value, stream.Link.Status.Identity.Stream.Value, stream.Link.Status.Identity.Generation.Value);
        Chain[] chains = [.. view.ChainsOf(key).Append(key == Key ? _chain : null).OfType<Chain>()];
        stream.Link.Status.BackedUpIndex = HoldsLocks ? 0 : chains.Max(static chain => chain.Whole is null ? 0 : (long?)chain.End) ?? 0;
    }

    /// <summary>Whether the member is still in the history that has this key. Thread-safe.</summary>
    public bool IsIn(StreamKey key) => KeyOf(_tail.Position!.Value) == key;

    /// <summary>Forgets what the folder holds.</summary>
    public void Forget()
    {
        (_chain, _written, _hasLooked) = (null, null, false);
        _formerSqliteUpTo = null;
        _tail.OnSaved(LogIndex.Zero);
    }

    /// <summary>Files are gone, so only a whole backup from this time on counts.</summary>
    public void Distrust(long until) => _trustedSince = Math.Max(_trustedSince, until);

    public void DistrustWhole() => Distrust(_chain!.Whole!.Time + 1);

    /// <summary>The row that this member, with the same disk, has written to a node's folder.</summary>
    public StreamRow? OwnRowIn(NodeRows node) =>
        node.Rows.GetValueOrDefault(Key) is { } row && row.Incarnation == _position.Incarnation ? row : null;

    /// <summary>The member has started with less than it once had, so its next entries differ from those in the folder.</summary>
    public bool IsRewound(NodeRows own) => !_hasLooked && OwnRowIn(own)?.Durable > _tail.Recovered?.Value;

    /// <summary>Entries have waited long enough. At the end of the process, all have.</summary>
    public bool IsDue(TimeSpan now, bool isFinal) => (_chain is not null || Term > 0 || !_hasLooked || stream.Link.Gate.Ended)
        && now - _tail.WaitingSince >= (isFinal ? TimeSpan.Zero : ExtraDelay + (_position.Leads ? LeaderDelay : FollowerDelay));

    /// <summary>It needs a whole backup that this node might take now.</summary>
    public bool AwaitsWhole(TimeSpan now, long date) => !IsCopying && Term > 0 && now >= _retryAt && NeedsWhole(date);

    /// <summary>Learns what the nodes have saved, and begins a new chain if this member cannot continue any of theirs.</summary>
    public void Adopt(NodeRows[] cluster, TimeSpan now, long date, bool isFinal)
    {
        (_hasLooked, bool isDue) = (true, IsDue(now, isFinal));
        Chain[] saved =
            [.. cluster.Select(node => node.Rows.GetValueOrDefault(Key)?.Chain).Append(_chain).OfType<Chain>().OrderBy(c => c.End)];
        Chain? chain = (_chain is { } own && MayContinue(own) ? own : Array.Find(saved, MayContinue))
            ?? (isDue && (Term > 0 || (stream.Link.Gate.Ended && HasAllEntries)) ? Begin(saved.LastOrDefault(), date) : _chain);
        _isCutOff = isDue && stream.Link.Gate.Ended && (chain is null || !MayContinue(chain));
        if (chain is null)
        {
            return;
        }

        foreach (Chain other in saved.Concat(Enumerable.Reverse(saved)))
        {
            chain = Trusted(chain).Touches(other) ? Trusted(chain).Merge(Trusted(other)) : Trusted(chain);
        }

        _chain = chain;
        _formerSqliteUpTo ??= stream.Link.Status.HasChangedSqlite ? Math.Max(chain.End, _position.Last.Value) : null;
        _tail.OnSaved(new LogIndex(chain.End));
        _unrootedSince = chain.Whole is null ? _unrootedSince ?? now : null;
        _wantsWholeSince = NeedsWhole(date) ? _wantsWholeSince ?? now : null;
        WhyNoWhole = _wantsWholeSince is null ? null : WhyNoWhole;
        IsCopying = _wantsWholeSince is not null && (IsCopying || (AwaitsWhole(now, date) && !cluster.Any(IsCopyingElsewhere)
            && (_position.Leads || now - _wantsWholeSince >= FollowerPatience)));

        Chain Trusted(Chain one) => one.Whole?.Time < _trustedSince ? one with { Whole = null } : one;

        bool IsCopyingElsewhere(NodeRows node) => node.Node != stream.NodeId && node.Rows.GetValueOrDefault(Key) is { IsCopying: true }
            && Math.Abs(date - node.Last!.Time) < CopyingExpires.TotalMilliseconds;
    }

    public void OnWholeTaken(StreamKey key, Chain.Root whole)
    {
        IsCopying = false;
        if (key == Key && whole.Index >= _chain?.Start)
        {
            (_chain, _trustedSince) = (_chain with { Whole = whole, Bytes = 0 }, Math.Min(_trustedSince, whole.Time));
            (_wantsWholeSince, _unrootedSince, WhyNoWhole) = (null, null, null);
        }
    }

    /// <param name="reason">Null if that is no fault of the backup, such as a stream that has lost its leader.</param>
    /// <param name="retryAt">Until then, it is left to the other members.</param>
    public void OnWholeFailed(string? reason, TimeSpan retryAt) => (IsCopying, WhyNoWhole, _retryAt) = (false, reason, retryAt);

    /// <summary>The row for the next file; null if it need not have one.</summary>
    /// <param name="maxBytes">About how many bytes of entries it may take.</param>
    /// <param name="isRequired">The file begins a series.</param>
    /// <param name="now">The time on the node's clock.</param>
    /// <param name="runs">Gets the bytes of the row's runs.</param>
    public async Task<StreamRow?> NextRowAsync(long maxBytes, bool isRequired, TimeSpan now, List<byte[]> runs)
    {
        if (_chain is not { } chain)
        {
            return null;
        }

        (List<StreamRow.Run> added, List<SkippedEntry> skips) = ([], []);
        List<StreamRow.Migration> migrations = [];
        while (maxBytes > 0 && chain.End < _position.Last.Value && await ReadAsync(new(chain.End)).ConfigureAwait(false) is [_, ..] batches)
        {
            (StreamRow.Run run, byte[] bytes) = LogFile.Encode(_tail.MarksOf(chain.End, batches[^1].LastIndex.Value), batches);
            skips.AddRange(batches.Select(LogRules.Of).OfType<LogRules>()
                .SelectMany(r => r.Skipped.Select(e => new SkippedEntry(e, r.Failure))));
            migrations.AddRange(batches.SelectMany(batch => LoggedMigrations.In(batch, stream.Link.Status.MaxSqlSteps is not null)));
            added.Add(run);
            runs.Add(bytes);
            (chain, maxBytes) = (chain with { End = run.Last, Bytes = chain.Bytes + run.Size }, maxBytes - run.Size);
        }

        // A leader answers for an entry only when it has applied it, but a follower that is slow to apply must not deny the entry.
        bool follows = Term > 0 && !Leads;
        bool isBehind = !HoldsLocks
            && chain.End < (follows ? _tail.Marked : LogIndex.Max(_tail.Position!.Value.Last, _inherited)).Value;

        // A row with a term that is not behind says that nothing else has been committed.
        bool isInDoubt = follows && !isBehind && now > _position.KnownUntil;
        StreamRow row = new()
        {
            Key = Key,
            Chain = chain,
            Name = stream.Definition.Name,
            Catalog = catalog,
            IsCatalog = stream.Definition.IsCatalog,
            IsTyped = _position.IsTyped,
            SqliteVersion = stream.Link.Status.SqliteVersion,
            MaxSqlSteps = stream.Link.Status.MaxSqlSteps,
            Incarnation = _position.Incarnation,
            Durable = _position.Durable.Value,
            Term = isInDoubt ? 0 : Term,
            Slack = follows ? (int)stream.Link.Settings.ElectionTimeoutMin.TotalMilliseconds : 0,
            BehindSince = isBehind ? _tail.MarksOf(chain.End, chain.End + 1)[0].After : null,
            IsCopying = IsCopying,
        };
        skips = [.. skips.Union(added.Count == 0 ? [] : _tail.SkipsUpTo(new(chain.End)))];
        return added.Count == 0 ? isRequired || row != _written ? row : null : row with
        {
            Runs = [.. added],
            Skips = skips.Count == 0 ? null : [.. skips.Select(skip => new StreamRow.Skip(skip.Index.Value, skip.Failure))],
            Migrations = migrations.Count == 0 ? null : [.. migrations],
        };
    }

    public void OnWritten(StreamRow row)
    {
        (_written, _chain) = (row.WithoutEntries(), row.Chain);
        _tail.OnSaved(new LogIndex(row.Chain.End));
    }

    /// <summary>Frees the memory of its tail.</summary>
    public void End() => _tail.OnSaved(new LogIndex(long.MaxValue));

    private StreamKey KeyOf(BackupPosition position) => new(stream.Id.Value, position.Identity.Value, position.Generation.Value);

    private bool IsInTail(long after) => _tail.Read(new LogIndex(after), 1).Batches.Count > 0;

    private bool MayContinue(Chain chain) => chain.End >= _position.Last.Value || IsInTail(chain.End)
        || (chain.End >= _position.Base.Value && !stream.Link.Gate.Ended);

    private bool NeedsWhole(long date) => _chain is { } chain && (chain.Whole is not { } whole || whole.Version < _position.Version
        || whole.Index < _formerSqliteUpTo
        || (chain.End > whole.Index && (Math.Abs(date - whole.Time) >= settings.WholeInterval.TotalMilliseconds
            || (_position.HasSnapshot && chain.Bytes > Math.Max(MinBytesForWhole, 2 * whole.Bytes)))));

    /// <summary>A stream that has all its entries needs no whole backup, so a new one can be restored from its first entry on.</summary>
    private Chain Begin(Chain? broken, long date)
    {
        if (HasAllEntries)
        {
            return new Chain(0, 0, new Chain.Root(0, date, _position.Version, 0, null), 0);
        }

        if (broken is not null)
        {
            BackupLogLines.Gap(log, stream.Definition.Label, broken.End, _position.Base.Value);
        }

        return new Chain(_position.Last.Value, _position.Last.Value, null, 0);
    }

    /// <summary>The next entries, in as few batches as possible; none if they cannot be read now.</summary>
    private async Task<List<EntryBatch>> ReadAsync(LogIndex after)
    {
        (IReadOnlyList<EntryBatch> found, LogIndex last) = _tail.Read(after, RunBytes);
        if (found.Count == 0)
        {
            PendingLogPage request = new(after.Next, _position.Last, RunBytes);
            found = await stream.AskAsync(request, stream.Link.Settings.ClientTimeout, CancellationToken.None).ConfigureAwait(false);
            last = _position.Last;
        }

        List<EntryBatch> batches = [];
        BatchJoiner joiner = BatchJoiner.For(stream.Link.Settings);
        last = LogIndex.Min(last, _position.Last);
        for (int i = 0; i < found.Count && after < last && found[i].FirstIndex <= after.Next; i++)
        {
            // A batch that was committed in part may have been replaced from there on by the next one.
            LogIndex end = LogIndex.Min(found[i].LastIndex, last);
            end = i + 1 < found.Count ? LogIndex.Min(end, found[i + 1].FirstIndex.Previous) : end;
            if (end > after && found[i].Slice(after.Next, end) is var batch && !joiner.TryAdd(batch))
            {
                batches.Add(joiner.Take());
                joiner.TryAdd(batch);
            }

            after = LogIndex.Max(after, end);
        }

        return joiner.Count == 0 ? batches : [.. batches, joiner.Take()];
    }
}
