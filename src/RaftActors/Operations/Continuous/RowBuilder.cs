using RaftActors.Features.Skips;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Builds the rows with which this node's log files describe one member, its new entries, and what it can promise.</summary>
internal sealed class RowBuilder(BackedUpMember member, CatalogKey? catalog, SavedChain saved, WholeClaim claim)
{
    private readonly RunReader _reader = new(member);

    /// <summary>
    /// The row that this node last wrote to a log file, without its entries; null if it has written none for the current key. An unchanged
    /// row is not written again within a series of files.
    /// </summary>
    public StreamRow? Last { get; private set; }

    /// <summary>
    /// True if other nodes or a restore should learn of a change before the next regular log file: the range of saved entries is new or
    /// starts elsewhere, it has gained or lost its whole backup, or this node has claimed or released the next whole backup.
    /// </summary>
    public bool HasUrgentChange
    {
        get
        {
            if (saved.Current is not { } chain)
            {
                return false;
            }

            if (Last is null)
            {
                return true;
            }

            bool hasGainedOrLostWhole = (Last.Chain.Whole is null) != (chain.Whole is null);
            return Last.IsCopying != claim.IsAnnounced || hasGainedOrLostWhole || Last.Chain.Start != chain.Start;
        }
    }

    /// <summary>Reads and encodes the unsaved entries, and returns the stream's row for the next log file.</summary>
    /// <param name="maxBytes">About how many bytes of entries it may take.</param>
    /// <param name="isRequired">True if the file begins a series, and so needs a row even if nothing has changed.</param>
    /// <param name="now">The time on the node's clock.</param>
    /// <param name="runs">The encoded runs of entries are appended to this list.</param>
    /// <returns>Null if the stream has no chain yet, or if its last row still holds and none is required.</returns>
    public async Task<StreamRow?> NextAsync(long maxBytes, bool isRequired, TimeSpan now, List<byte[]> runs)
    {
        if (saved.Current is not { } chain)
        {
            return null;
        }

        List<StreamRow.Run> added = [];
        List<SkippedEntry> skips = [];
        List<StreamRow.Migration> migrations = [];
        while (maxBytes > 0 && chain.End < member.Position.Last.Value)
        {
            List<EntryBatch> batches = await _reader.ReadAsync(new LogIndex(chain.End)).ConfigureAwait(false);
            if (batches.Count == 0)
            {
                break;
            }

            (StreamRow.Run run, byte[] bytes) = LogFile.Encode(member.Tail.MarksOf(chain.End, batches[^1].LastIndex.Value), batches);
            skips.AddRange(batches.Select(LogRules.Of).OfType<LogRules>()
                .SelectMany(rules => rules.Skipped.Select(entry => new SkippedEntry(entry, rules.Failure))));
            migrations.AddRange(batches.SelectMany(batch => LoggedMigrations.In(batch, member.Link.Status.MaxSqlSteps is not null)));
            added.Add(run);
            runs.Add(bytes);
            chain = chain with { End = run.Last, Bytes = chain.Bytes + run.Size };
            maxBytes -= run.Size;
        }

        StreamRow row = RowWithoutEntries(chain, now);
        if (added.Count == 0)
        {
            return isRequired || row != Last ? row : null;
        }

        skips = [.. skips.Union(member.Tail.SkipsUpTo(new LogIndex(chain.End)))];
        return row with
        {
            Runs = [.. added],
            Skips = skips.Count == 0 ? null : [.. skips.Select(skip => new StreamRow.Skip(skip.Index.Value, skip.Failure))],
            Migrations = migrations.Count == 0 ? null : [.. migrations],
        };
    }

    /// <summary>Builds the row of a stream of which nothing is saved yet. It only tells a restore that the stream exists.</summary>
    public StreamRow Placeholder() => NewRow(Chain.None);

    /// <summary>Records that the log file with this row is durable, so that the saved entries now end where the row says.</summary>
    public void OnWritten(StreamRow row)
    {
        Last = row.WithoutEntries();
        saved.OnWritten(row.Chain);
    }

    /// <summary>Forgets the last row, which no longer describes the stream in this node's folder.</summary>
    public void Forget() => Last = null;

    /// <summary>
    /// Builds the row that describes the member and its saved entries in a log file's header. A row that has a term and is not behind
    /// promises a restore that nothing after those entries has been committed, so a member that cannot be sure of that leaves the term out.
    /// </summary>
    private StreamRow RowWithoutEntries(Chain chain, TimeSpan now)
    {
        BackupPosition position = member.Position;

        // A leader answers for an entry only when it has applied it, but a follower that is slow to apply must not deny the entry.
        bool follows = member.Term > 0 && !position.Leads;
        LogIndex inherited = LogIndex.Min(position.LastAtElection, member.Tail.Marked);
        LogIndex mayBeAcknowledged = follows ? member.Tail.Marked : LogIndex.Max(member.Tail.Position!.Value.Last, inherited);
        bool isBehind = !member.IsLockStream && chain.End < mayBeAcknowledged.Value;

        // Until a new leader has committed its log, it does not know how much of that its predecessor has acknowledged.
        bool mayLackCommit = follows ? now > position.KnownUntil : inherited < position.LastAtElection;
        bool isInDoubt = !isBehind && mayLackCommit;
        return NewRow(chain) with
        {
            SqliteVersion = member.Link.Status.SqliteVersion,
            Durable = position.Durable.Value,
            DurableTerm = position.DurableTerm.Value,
            Term = isInDoubt ? 0 : member.Term,
            Slack = follows ? BackupFeed.FollowerSlack(member.Link.Settings) : 0,
            BehindSince = isBehind ? member.Tail.MarksOf(chain.End, chain.End + 1)[0].After : null,
            IsCopying = claim.IsAnnounced,
        };
    }

    /// <summary>Builds a row that identifies the stream and this member, and promises nothing beyond the saved entries.</summary>
    private StreamRow NewRow(Chain chain) => new()
    {
        Key = member.Key,
        Chain = chain,
        Name = member.Stream.Definition.Name,
        Catalog = catalog,
        IsCatalog = member.Stream.Definition.IsCatalog,
        IsTyped = member.Position.IsTyped,
        MaxSqlSteps = member.Link.Status.MaxSqlSteps,
        Incarnation = member.Position.Incarnation,
    };
}
