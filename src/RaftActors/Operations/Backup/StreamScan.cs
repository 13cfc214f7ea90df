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
    private const int StateStartSize = 64;

    /// <summary>A catalog has no timers, idempotency keys or readers.</summary>
    private const int MaxPrefixBytes = 1 << 20;

    private readonly List<(LogIndex Index, byte[] Data)> _commands = [];
    private readonly List<LogRules> _rules = [];
    private readonly List<byte> _snapshot = [];
    private EntryId _last = new(backup.SnapshotTerm, backup.SnapshotIndex);
    private bool _mayBeCatalog = !string.IsNullOrWhiteSpace(backup.Name) && RaftSettings.IdOf(backup.Name) == backup.Id;

    /// <summary>Reads a backup to its end, and shows each record to <paramref name="onRecord"/>.</summary>
    /// <exception cref="BackupException">The bytes are no backup, or are truncated or damaged.</exception>
    public static async Task<List<HeldStream>> ReadAllAsync(BackupReader reader, Func<Task>? onRecord, CancellationToken cancellation)
    {
        List<HeldStream> streams = [];
        StreamScan? scan = null;
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            await (onRecord?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
            scan ??= new StreamScan(reader.Streams[^1]);
            scan.Take(reader);
            if (reader.IsStreamComplete)
            {
                streams.Add(await scan.FinishAsync().ConfigureAwait(false));
                scan = null;
            }
        }

        return streams;
    }

    private void Take(BackupReader reader)
    {
        if (reader.Entries is { } batch && batch.LastIndex > backup.SnapshotIndex)
        {
            _last = batch.LastId;
            TakeEntries(batch);
        }
        else if (_mayBeCatalog && !reader.SnapshotData.IsEmpty)
        {
            _snapshot.AddRange(reader.SnapshotData.Span);
            _mayBeCatalog = MayBeCatalog(CollectionsMarshal.AsSpan(_snapshot));
        }
    }

    private void TakeEntries(EntryBatch batch)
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
