using System.Runtime.InteropServices;
using RaftActors.Configuration;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Watches the records of one stream pass, and reads the stream if it is a catalog. A catalog is recognized by its contents, which works
/// for the files and nodes of every release. Of any other stream, no more than the start of its snapshot is kept.
/// </summary>
internal sealed class StreamScan(StreamBackup backup)
{
    /// <summary>How many bytes of the state in a snapshot are enough to tell whether it is a catalog's.</summary>
    private const int StateStartSize = 64;

    /// <summary>
    /// The most bytes of the runtime's own data that may precede the state in a catalog's snapshot. A snapshot with more is not a
    /// catalog's, because a catalog has no timers, idempotency keys or readers, so the scan stops collecting it.
    /// </summary>
    private const int MaxPrefixBytes = 1 << 20;

    /// <summary>The entries after the snapshot that look like a catalog's commands, which are replayed at the stream's end.</summary>
    private readonly List<(LogIndex Index, byte[] Data)> _commands = [];

    /// <summary>
    /// The log rules, such as decisions to skip an entry, that were found in the entries while the stream may be a catalog. The replay of
    /// the catalog needs them to leave out the skipped commands.
    /// </summary>
    private readonly List<LogRules> _rules = [];

    /// <summary>The stream's snapshot so far, collected only while the stream may be a catalog.</summary>
    private readonly List<byte> _snapshot = [];

    /// <summary>The stream's last entry so far; at first, the last one that its snapshot covers.</summary>
    private EntryId _last = new(backup.SnapshotTerm, backup.SnapshotIndex);

    /// <summary>
    /// True while the stream may be a catalog: its id is derived from its name, and its snapshot has not shown otherwise.
    /// </summary>
    private bool _mayBeCatalog = !string.IsNullOrWhiteSpace(backup.Name) && RaftSettings.IdOf(backup.Name) == backup.Id;

    /// <summary>
    /// Reads and verifies a backup to its end, and returns its streams, with the listing of each catalog. It calls
    /// <paramref name="onRecord"/> after each record of a stream, while that is the reader's current one.
    /// </summary>
    /// <exception cref="BackupException">The bytes are no backup, or are truncated or damaged.</exception>
    public static async Task<List<HeldStream>> ReadAllAsync(BackupReader reader, Func<Task>? onRecord, CancellationToken cancellation)
    {
        List<HeldStream> streams = [];
        StreamScan? scan = null;
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            await (onRecord?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
            scan ??= new StreamScan(reader.Streams[^1]);
            scan.ScanRecord(reader);
            if (reader.IsStreamComplete)
            {
                streams.Add(await scan.FinishAsync().ConfigureAwait(false));
                scan = null;
            }
        }

        return streams;
    }

    /// <summary>Notes the last entry of the reader's current record, and keeps its contents if the stream may be a catalog.</summary>
    private void ScanRecord(BackupReader reader)
    {
        if (reader.Entries is { } batch && batch.LastIndex > backup.SnapshotIndex)
        {
            _last = batch.LastId;
            ScanEntries(batch);
        }
        else if (_mayBeCatalog && !reader.SnapshotData.IsEmpty)
        {
            _snapshot.AddRange(reader.SnapshotData.Span);
            _mayBeCatalog = MayBeCatalog(CollectionsMarshal.AsSpan(_snapshot));
        }
    }

    /// <summary>Keeps the log rules and the catalog commands of a batch, if the stream may be a catalog.</summary>
    private void ScanEntries(EntryBatch batch)
    {
        if (!_mayBeCatalog)
        {
            return;
        }

        if (LogRules.Of(batch) is { } added)
        {
            _rules.Add(added);
        }

        foreach (LogEntry entry in batch)
        {
            if (entry.Kind == EntryKind.Normal && entry.Id.Index > backup.SnapshotIndex && CatalogStateMachine.IsCommand(entry.Data.Span))
            {
                _commands.Add((entry.Id.Index, entry.Data.ToArray()));
            }
        }
    }

    /// <summary>True if the bytes of the snapshot so far begin like a catalog's, or are still too few to tell.</summary>
    private bool MayBeCatalog(ReadOnlySpan<byte> soFar)
    {
        bool isWhole = soFar.Length == backup.SnapshotBytes;
        if (soFar.Length < SnapshotContent.HeadSize)
        {
            return !isWhole;
        }

        long state = SnapshotContent.StateOffset(soFar);
        return state <= Math.Min(MaxPrefixBytes, backup.SnapshotBytes)
            && ((!isWhole && soFar.Length < state + StateStartSize) || CatalogStateMachine.IsSnapshot(soFar[(int)state..]));
    }

    /// <summary>
    /// Returns the scanned stream. If it is a catalog, this replays it without the skipped commands, and adds its listing and the runtime's
    /// prefix for a snapshot at its last entry.
    /// </summary>
    private async Task<HeldStream> FinishAsync()
    {
        HeldStream held = new(backup, _last);
        if (!_mayBeCatalog)
        {
            return held;
        }

        LogRules rules = LogRules.None;
        List<SnapshotSection> sections = [];
        MemoryStream? state = _snapshot.Count == 0 ? null : new([.. _snapshot]);
        SessionTable sessions;
        try
        {
            sessions = state is null ? new() : await SnapshotContent.ReadPrefixAsync(state, r => rules = r, sections).ConfigureAwait(false);
        }
        catch (SnapshotUnusableException e)
        {
            throw new BackupException($"Catalog {backup.Label} cannot be read: {e.Message}.", e);
        }

        rules = _rules.Aggregate(rules, static (all, added) => all.Merge(added));
        MemoryStream prefix = new();
        SnapshotContent.WritePrefix(prefix, sessions, rules, sections);
        IEnumerable<(LogIndex, byte[])> commands = _commands.Where(c => !rules.Skipped.Contains(c.Index));
        return await CatalogBackups.ReadAsync(backup, state, commands).ConfigureAwait(false) is { } listing
            ? held with { Listing = listing, SnapshotPrefix = prefix.ToArray() }
            : held;
    }
}
