using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Journal.Dao;
using Akka.Persistence.Sql.Journal.Types;
using Akka.Persistence.Sql.Snapshot;
using Akka.Streams;
using LinqToDB;
using LinqToDB.Async;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Migration;

/// <summary>The tables of Akka.Persistence.Sql.</summary>
/// <remarks>
/// That plugin remembers the highest number of an ID in a row that is marked as deleted, and never delivers such rows. An export writes
/// them too: at negative offsets one for each ID whose last event is gone and its own mark, one at the highest offset, and some in a
/// restore's gap.
/// </remarks>
internal sealed class SqlSide(JournalConfig config, SqlDatabase journal, SqlDatabase? snapshots) : IJournalSide, IAsyncDisposable
{
    private const string OwnId = "raftactors-export";
    private const long MarkOffset = -1;

    // Only a restore raises offsets so far.
    private const long RestoredOffsets = 1_000_000_000_000;

    // The plugin's default of journal-sequence-retrieval.batch-size.
    private const int OffsetsInBatch = 10_000;

    public string Name => $"table {(Tables.SchemaName is { Length: > 0 } schema ? schema + "." : "")}{Rows.TableName} of {journal.Name}";

    public bool CommitsOutOfOrder => journal.Dialect.CommitsOutOfOrder;

    public bool KeepsWriters => Tables.EventJournalTable.UseWriterUuidColumn;

    /// <summary>The first event that was written without the manifest of its event adapter.</summary>
    public string? LostAdapterManifest { get; private set; }

    private JournalTableConfig Tables => config.TableConfig;

    private bool HasTagTable => config.PluginConfig.TagMode != TagMode.Csv;

    private bool HasTagColumn => config.PluginConfig.TagMode != TagMode.TagTable;

    private bool HasMetadata => config.DaoConfig.SqlCommonCompatibilityMode;

    private ITable<JournalRow> Rows => journal.Table<JournalRow>();

    /// <param name="settings">Where the tables are.</param>
    /// <param name="system">For the plugin's code.</param>
    /// <param name="isDestination">Lets the plugin create its tables, unless <c>auto-initialize</c> is off.</param>
    public static async Task<SqlSide> OpenAsync(SqlSettings settings, ActorSystem system, bool isDestination)
    {
        JournalConfig config = settings.Journal;
        SqlDatabase journal = await SqlDatabase.OpenAsync(config, options => new(config.WithDataOptions(options)), isDestination)
            .ConfigureAwait(false);
        if (isDestination && config.AutoInitialize)
        {
            (IAdvancedScheduler scheduler, IMaterializer streams) = (system.Scheduler.Advanced, system.Materializer());
            ByteArrayJournalDao plugin =
                new(scheduler, streams, new(config), config, system.Serialization, NoLogger.Instance, null, default);
            await plugin.InitializeTables(default).ConfigureAwait(false);
        }

        await journal.CheckAsync<JournalRow>("table-mapping and tag-write-mode").ConfigureAwait(false);
        SqlSide side = new(
            config,
            journal,
            settings.Snapshots is { } store ? await OpenSnapshotsAsync(store, system, isDestination).ConfigureAwait(false) : null);
        await (side.HasTagTable ? journal.CheckAsync<JournalTagRow>("tag-write-mode") : Task.CompletedTask).ConfigureAwait(false);
        await (side.HasMetadata ? journal.CheckAsync<JournalMetaData>("table-mapping") : Task.CompletedTask).ConfigureAwait(false);
        return side;
    }

    public async Task<string> ReadMarkAsync() => await Rows.Where(static r => r.Ordering == MarkOffset && r.PersistenceId == OwnId)
        .Select(static r => r.Manifest).FirstOrDefaultAsync().ConfigureAwait(false) ?? "";

    public async Task<long> ReadLastOffsetAsync() =>
        Math.Max(0, await Rows.MaxAsync(static r => (long?)r.Ordering).ConfigureAwait(false) ?? 0);

    public async Task<long> ReadHeadAsync() => Math.Max(
        await ReadLastOffsetAsync().ConfigureAwait(false),
        await journal.Dialect.ReadCounterAsync(journal.Connection, Tables).ConfigureAwait(false) ?? 0);

    public async IAsyncEnumerable<IReadOnlyList<CopiedEvent>> ReadEventsAsync(long after)
    {
        while (await SqlDatabase.ReadPageAsync(
            Rows.Where(r => r.Ordering > after && !r.Deleted).OrderBy(static r => r.Ordering),
            static r => SqlDatabase.SizeOf(r.Message)).ConfigureAwait(false) is [.., { Ordering: var last }] rows)
        {
            ILookup<long, string>? tags = !HasTagTable ? null : (await journal.Table<JournalTagRow>()
                .Where(t => t.OrderingId > after && t.OrderingId <= last).Select(static t => new { t.OrderingId, t.TagValue })
                .ToListAsync().ConfigureAwait(false)).ToLookup(static t => t.OrderingId, static t => t.TagValue);
            yield return rows.ConvertAll(row => EventOf(row, tags?[row.Ordering] ?? []));
            after = last;
        }
    }

    public async IAsyncEnumerable<IReadOnlyList<StoredId>> ReadIdsAsync()
    {
        for (IQueryable<JournalRow> rest = Rows; await IdsOfAsync(rest).ConfigureAwait(false) is [.., { Id: var last }] ids;)
        {
            yield return ids;
            rest = Rows.Where(r => r.PersistenceId.CompareTo(last) > 0);
        }

        if (!HasMetadata)
        {
            yield break;
        }

        // The older plugins leave no row of a fully deleted ID in the journal.
        IQueryable<JournalMetaData> alone = journal.Table<JournalMetaData>().Where(m => !Rows.Any(r => r.PersistenceId == m.PersistenceId));
        for (IQueryable<JournalMetaData> rest = alone; await IdsOfAsync(rest).ConfigureAwait(false) is [.., { Id: var last }] ids;)
        {
            yield return ids.FindAll(static id => id.Highest > 0);
            rest = alone.Where(m => m.PersistenceId.CompareTo(last) > 0);
        }
    }

    public async IAsyncEnumerable<IReadOnlyList<SnapshotRecord>> ReadSnapshotsAsync()
    {
        if (snapshots is null)
        {
            yield break;
        }

        IQueryable<LongSnapshotRow> all = !snapshots.Dialect.HasSnapshotDates
            ? snapshots.Table<LongSnapshotRow>()
            : snapshots.Table<DateTimeSnapshotRow>().Select(static s => new LongSnapshotRow
            {
                PersistenceId = s.PersistenceId,
                SequenceNumber = s.SequenceNumber,
                Created = TicksOf(s.Created),
                SerializerId = s.SerializerId,
                Manifest = s.Manifest,
                Payload = s.Payload,
            });
        IQueryable<LongSnapshotRow> rest = all;
        while (await SqlDatabase.ReadPageAsync(
            rest.OrderBy(static s => s.PersistenceId).ThenBy(static s => s.SequenceNumber),
            static s => SqlDatabase.SizeOf(s.Payload)).ConfigureAwait(false) is [.., var last] rows)
        {
            // Both sides keep the ticks of the timestamp, so no time zone is involved.
            yield return rows.ConvertAll(static s =>
                new SnapshotRecord(s.PersistenceId, s.SequenceNumber, s.Created, PayloadOf(s.SerializerId, s.Manifest, s.Payload)));
            (string id, long number) = (last.PersistenceId, last.SequenceNumber);
            rest = all.Where(s => s.PersistenceId.CompareTo(id) >= 0 && (s.PersistenceId != id || s.SequenceNumber > number));
        }
    }

    // The mark's primary key keeps a second copy out, but an actor may have written just before it.
    public async Task<bool> TryBeginAsync(string source)
    {
        await journal.InsertAsync([DeletedRow(MarkOffset, OwnId, 0, source)]).ConfigureAwait(false);
        if (await ((IJournalSide)this).IsEmptyAsync().ConfigureAwait(false))
        {
            return true;
        }

        await FinishAsync(0).ConfigureAwait(false);
        return false;
    }

    public async Task AppendAsync(IReadOnlyList<CopiedEvent> events)
    {
        JournalRow[] rows = [.. events.Select(RowOf)];
        JournalTagRow[] tags = !HasTagTable ? [] :
        [
            .. from e in events
               from tag in e.Record.Tags
               select new JournalTagRow { OrderingId = e.Offset, TagValue = tag, PersistenceId = e.Id, SequenceNumber = e.SequenceNr },
        ];
        try
        {
            await journal.InTransactionAsync(async () =>
            {
                await journal.InsertAsync(rows).ConfigureAwait(false);
                await journal.InsertAsync(tags).ConfigureAwait(false);
            }).ConfigureAwait(false);
        }
        catch (Exception e) when (SqlDatabase.IsFailure(e))
        {
            string advice = journal.Dialect.IgnoresCase && e.Message.Contains("duplicate", StringComparison.OrdinalIgnoreCase)
                ? " If IDs or tags differ only in case or accents, start over in a database with a binary collation."
                : "";
            throw new MigrationException(
                $"The database did not take the events from {events[0]} to {events[^1]}: {StorageTrouble.Say(e)}{advice}",
                ExitCode.Storage,
                e);
        }
    }

    public async Task DeleteEventsAsync(IReadOnlyList<StoredId> ids)
    {
        // What is stored of them must fit into one page.
        foreach (StoredId[] page in ids.Chunk(Pages.MaxItems))
        {
            await DeletePageAsync(page).ConfigureAwait(false);
        }
    }

    public async Task RaiseHighestAsync(IReadOnlyList<StoredId> ids)
    {
        foreach (StoredId[] page in ids.Chunk(Pages.MaxItems))
        {
            Dictionary<string, StoredId> stored = await FindAsync(page).ConfigureAwait(false);
            StoredId[] higher = Array.FindAll(page, id => stored.GetValueOrDefault(id.Id).Highest < id.Highest);
            await journal.InTransactionAsync(() => KeepHighestAsync(higher)).ConfigureAwait(false);
        }
    }

    public Task AddSnapshotsAsync(IReadOnlyList<SnapshotRecord> added) =>
        (snapshots ?? throw new MigrationException(
            "The journal has snapshots, but snapshot-store.plugin is not of Akka.Persistence.Sql.", ExitCode.Configuration))
        .InTransactionAsync(() => snapshots.Dialect.HasSnapshotDates
            ? snapshots.InsertAsync([.. added.Select(DatedRowOf)])
            : snapshots.InsertAsync([.. added.Select(RowOf)]));

    public Task DeleteSnapshotsAsync(IReadOnlyList<SnapshotRecord> deleted) => snapshots!.InTransactionAsync(async () =>
    {
        foreach ((string id, long number, _, _) in deleted)
        {
            await (snapshots.Dialect.HasSnapshotDates
                ? snapshots.Table<DateTimeSnapshotRow>().DeleteAsync(s => s.PersistenceId == id && s.SequenceNumber == number)
                : snapshots.Table<LongSnapshotRow>().DeleteAsync(s => s.PersistenceId == id && s.SequenceNumber == number))
                .ConfigureAwait(false);
        }
    });

    public Task FinishAsync(long head) => journal.InTransactionAsync(async () =>
    {
        // Without a row at the end, the plugin's queries would take the distance to the next event for uncommitted writes, and wait.
        await Rows.DeleteAsync(static r => r.PersistenceId == OwnId).ConfigureAwait(false);
        if (head > await ReadLastOffsetAsync().ConfigureAwait(false))
        {
            await journal.InsertAsync([DeletedRow(head, OwnId, 1)]).ConfigureAwait(false);
        }

        if (head > RestoredOffsets)
        {
            await PadGapAsync().ConfigureAwait(false);
        }

        if (head > 0)
        {
            long last = await ReadHeadAsync().ConfigureAwait(false);
            await journal.Dialect.SetCounterAsync(journal.Connection, Tables, last).ConfigureAwait(false);
        }
    });

    public async ValueTask DisposeAsync()
    {
        await journal.DisposeAsync().ConfigureAwait(false);
        await (snapshots?.DisposeAsync() ?? default).ConfigureAwait(false);
    }

    private static async Task<SqlDatabase> OpenSnapshotsAsync(SnapshotConfig config, ActorSystem system, bool isDestination)
    {
        SqlDatabase database = await SqlDatabase.OpenAsync(config, options => new(config.WithDataOptions(options)), isDestination)
            .ConfigureAwait(false);
        if (isDestination && config.AutoInitialize)
        {
            using ByteArraySnapshotDao plugin = new(new(config), config, system.Serialization, system.Materializer(), NoLogger.Instance);
            await plugin.InitializeTables().ConfigureAwait(false);
        }

        const string Settings = "snapshot-store.plugin and its table-mapping";
        await (database.Dialect.HasSnapshotDates
            ? database.CheckAsync<DateTimeSnapshotRow>(Settings)
            : database.CheckAsync<LongSnapshotRow>(Settings)).ConfigureAwait(false);
        return database;
    }

    private static Payload PayloadOf(int? serializer, string? manifest, byte[]? bytes) =>
        new(serializer ?? Payload.ByType, manifest ?? "", Content.Of(bytes ?? []));

    private static int? SerializerOf(Payload payload) => payload.SerializerId == Payload.ByType ? null : payload.SerializerId;

    private static JournalRow DeletedRow(long offset, string id, long number, string manifest = "") =>
        new() { Ordering = offset, PersistenceId = id, SequenceNumber = number, Deleted = true, Manifest = manifest };

    private static LongSnapshotRow RowOf(SnapshotRecord snapshot) => new()
    {
        PersistenceId = snapshot.Id,
        SequenceNumber = snapshot.SequenceNr,
        Created = snapshot.Timestamp,
        SerializerId = SerializerOf(snapshot.Payload),
        Manifest = snapshot.Payload.Manifest,
        Payload = snapshot.Payload.Content.Inline.ToArray(),
    };

    private static DateTimeSnapshotRow DatedRowOf(SnapshotRecord snapshot) => new()
    {
        PersistenceId = snapshot.Id,
        SequenceNumber = snapshot.SequenceNr,
        Created = new DateTime(snapshot.Timestamp, DateTimeKind.Utc),
        SerializerId = SerializerOf(snapshot.Payload),
        Manifest = snapshot.Payload.Manifest,
        Payload = snapshot.Payload.Content.Inline.ToArray(),
    };

    // A method of ours, so that linq2db does not have the server compute it.
    private static long TicksOf(DateTime time) => time.Ticks;

    private static async Task<List<StoredId>> IdsOfAsync(IQueryable<JournalMetaData> rows) =>
        (await rows.GroupBy(static m => m.PersistenceId).OrderBy(static id => id.Key).Take(Pages.MaxItems)
            .Select(static id => new { id.Key, Highest = id.Max(m => m.SequenceNumber) }).ToListAsync().ConfigureAwait(false))
        .ConvertAll(static id => new StoredId(id.Key, id.Highest, id.Highest));

    /// <summary>The first page of the IDs of these rows. All numbers below an ID's first event count as deleted.</summary>
    private async Task<List<StoredId>> IdsOfAsync(IQueryable<JournalRow> rows)
    {
        var ids = await rows.Where(static r => r.PersistenceId != OwnId).GroupBy(static r => r.PersistenceId)
            .Select(static id => new
            {
                id.Key,
                Highest = id.Max(r => r.SequenceNumber),
                First = id.Min(r => r.Deleted ? (long?)null : r.SequenceNumber),
            })
            .OrderBy(static id => id.Key).Take(Pages.MaxItems).ToListAsync().ConfigureAwait(false);
        string[] names = [.. ids.Select(static id => id.Key)];
        Dictionary<string, long> noted = !HasMetadata ? [] :
            (await IdsOfAsync(journal.Table<JournalMetaData>().Where(m => names.Contains(m.PersistenceId))).ConfigureAwait(false))
            .ToDictionary(static id => id.Id, static id => id.Highest, StringComparer.Ordinal);
        return ids.ConvertAll(id =>
        {
            long highest = Math.Max(id.Highest, noted.GetValueOrDefault(id.Key));
            return new StoredId(id.Key, highest, id.First - 1 ?? highest);
        });
    }

    /// <summary>
    /// The plugin's queries wait 10 s for missing offsets, and then count through them, which never ends in the gap of a restore. They skip
    /// to the highest offset 10 s after they have read that, so each start would be a race. A batch with a small gap delays them first.
    /// </summary>
    private async Task PadGapAsync()
    {
        long below = await Rows.Where(static r => r.Ordering > 0 && r.Ordering <= RestoredOffsets).MaxAsync(static r => (long?)r.Ordering)
            .ConfigureAwait(false) ?? 0;
        if (below + OffsetsInBatch < RestoredOffsets)
        {
            await journal.InsertAsync([.. Enumerable.Range(2, OffsetsInBatch).Select(i => DeletedRow(below + i, OwnId, i))])
                .ConfigureAwait(false);
        }
    }

    private async Task<Dictionary<string, StoredId>> FindAsync(StoredId[] ids)
    {
        string[] names = [.. ids.Select(static id => id.Id)];
        return (await IdsOfAsync(Rows.Where(r => names.Contains(r.PersistenceId))).ConfigureAwait(false))
            .ToDictionary(static id => id.Id, StringComparer.Ordinal);
    }

    private Task DeletePageAsync(StoredId[] ids) => journal.InTransactionAsync(async () =>
    {
        Dictionary<string, StoredId> stored = await FindAsync(ids).ConfigureAwait(false);
        StoredId[] changed = Array.FindAll(ids, id => stored.GetValueOrDefault(id.Id).DeletedTo < id.DeletedTo);
        foreach (StoredId id in changed.Where(id => stored.ContainsKey(id.Id)))
        {
            await DeleteRowsAsync(id.Id, id.DeletedTo).ConfigureAwait(false);
        }

        await KeepHighestAsync(Array.FindAll(changed, static id => id.DeletedTo == id.Highest)).ConfigureAwait(false);
    });

    private async Task KeepHighestAsync(StoredId[] ids)
    {
        long offset = Math.Min(MarkOffset, await Rows.MinAsync(static r => (long?)r.Ordering).ConfigureAwait(false) ?? 0);
        await journal.InsertAsync([.. ids.Select((id, i) => DeletedRow(offset - 1 - i, id.Id, id.Highest))]).ConfigureAwait(false);
    }

    private async Task DeleteRowsAsync(string id, long to)
    {
        await Rows.DeleteAsync(r => r.PersistenceId == id && r.SequenceNumber <= to).ConfigureAwait(false);
        if (HasTagTable)
        {
            await journal.Table<JournalTagRow>().DeleteAsync(t => t.PersistenceId == id && t.SequenceNumber <= to).ConfigureAwait(false);
        }
    }

    private CopiedEvent EventOf(JournalRow row, IEnumerable<string> tags)
    {
        string[] listed = row.Tags?.Split(config.PluginConfig.TagSeparator, StringSplitOptions.RemoveEmptyEntries) ?? [];
        string[] all = [.. tags.Union(listed, StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        Payload payload = PayloadOf(row.Identifier, row.Manifest, row.Message);

        // The plugin gives event adapters the serializer's manifest, so they get that from us too.
        EventRecord record = new(all, row.Timestamp, row.WriterUuid ?? "", payload.Manifest, payload);
        return new CopiedEvent(row.Ordering, row.PersistenceId, row.SequenceNumber, record);
    }

    private JournalRow RowOf(CopiedEvent copied)
    {
        (EventRecord record, string separator) = (copied.Record, config.PluginConfig.TagSeparator);
        if (HasTagColumn && Array.Find(record.Tags, t => t.Length == 0 || t.Contains(separator, StringComparison.Ordinal)) is { } tag)
        {
            throw new MigrationException(
                $"Cannot export {copied}: its tag '{tag}' cannot be listed with the tag-separator '{separator}'. Start over with "
                + "tag-write-mode = TagTable.");
        }

        if (record.AdapterManifest.Length > 0 && record.AdapterManifest != record.Payload.Manifest)
        {
            LostAdapterManifest ??= copied.ToString();
        }

        return new JournalRow
        {
            Ordering = copied.Offset,
            PersistenceId = copied.Id,
            SequenceNumber = copied.SequenceNr,
            Timestamp = record.Timestamp,
            Tags = HasTagColumn && record.Tags.Length > 0 ? separator + string.Join(separator, record.Tags) + separator : "",
            Identifier = SerializerOf(record.Payload),
            Manifest = record.Payload.Manifest,
            Message = record.Payload.Content.Inline.ToArray(),
            WriterUuid = record.WriterGuid.Length > 0 ? record.WriterGuid : null,
        };
    }
}
