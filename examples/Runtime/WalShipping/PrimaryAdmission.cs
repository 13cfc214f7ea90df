using System.Globalization;
using Npgsql;
using Npgsql.Replication;
using NpgsqlTypes;

namespace WalShipping;

/// <summary>Checks that a server continues the archive, before any of its commits is acknowledged.</summary>
/// <param name="server">Its connection string.</param>
/// <param name="archive">The leader's archive.</param>
/// <param name="propose">Commits a record, and says whether the archive accepted it.</param>
internal sealed class PrimaryAdmission(string server, WalArchive archive, Func<WalRecord, Task<bool>> propose)
{
    public const string Grant = "GRANT EXECUTE ON FUNCTION pg_read_binary_file(text) TO raft";

    /// <returns>The position from which to stream the server's timeline.</returns>
    /// <exception cref="InvalidDataException">The server is refused.</exception>
    public async Task<ulong> AdmitAsync(ReplicationSystemIdentification state, CancellationToken ended)
    {
        await CheckIdentityAsync(state, ended);
        ArchivePosition position = archive.Position;
        if (state.Timeline > position.Timeline)
        {
            return position.Database.SegmentStart(await EnterTimelineAsync(state, position, ended));
        }

        if (state.Timeline < position.Timeline)
        {
            throw new InvalidDataException($"its timeline {state.Timeline} was replaced by {position.Timeline}. Make it a standby");
        }

        // Two copies that are promoted apart both take the next timeline number.
        string known = Path.Combine(archive.Folder, TimelineHistory.FileOf(state.Timeline));
        if (File.Exists(known)
            && !Enumerable.SequenceEqual(await File.ReadAllBytesAsync(known, ended), await ReadHistoryAsync(state.Timeline, ended)))
        {
            throw new InvalidDataException($"its timeline {state.Timeline} comes from another promotion than the archive's");
        }

        return (ulong)state.XLogPos >= position.End
            ? position.End
            : throw new InvalidDataException($"its WAL ends before the acknowledged position {new NpgsqlLogSequenceNumber(position.End)}");
    }

    /// <summary>Asked at every connection, so that a missing privilege shows long before a promotion needs it.</summary>
    public Task<bool> CanReadHistoryAsync(CancellationToken ended) =>
        AskAsync<bool>("SELECT has_function_privilege('pg_read_binary_file(text)', 'execute')", ended);

    private async Task CheckIdentityAsync(ReplicationSystemIdentification state, CancellationToken ended)
    {
        DatabaseIdentity theirs = new(
            ulong.Parse(state.SystemId, CultureInfo.InvariantCulture),
            (uint)await AskAsync<long>("SELECT pg_size_bytes(current_setting('wal_segment_size'))", ended));
        (DatabaseIdentity ours, uint timeline, _) = archive.Position;
        if (ours == DatabaseIdentity.Unknown)
        {
            if (timeline != 0 && theirs.SegmentSize != ours.SegmentSize)
            {
                throw new InvalidDataException(
                    $"its WAL segments have {theirs.SegmentSize} bytes, the archive's {ours.SegmentSize}. Start a new archive");
            }

            await CommitAsync(new WalRecord(WalRecordKind.Identity, 0, 0, theirs.Encode()));
        }
        else if (theirs != ours)
        {
            throw new InvalidDataException(
                $"its system identifier is {theirs.SystemId} with segments of {theirs.SegmentSize} bytes, "
                + $"the archive's is {ours.SystemId} with {ours.SegmentSize}");
        }
    }

    private async Task<ulong> EnterTimelineAsync(ReplicationSystemIdentification state, ArchivePosition position, CancellationToken ended)
    {
        // The first timeline has no history file.
        if (state.Timeline == 1)
        {
            return (ulong)state.XLogPos;
        }

        byte[] history = await ReadHistoryAsync(state.Timeline, ended);
        ulong start = position.Timeline == 0 ? (ulong)state.XLogPos : TimelineHistory.BranchPoint(history, position, archive.Folder);
        await CommitAsync(new WalRecord(WalRecordKind.History, state.Timeline, position.End, history));
        return start;
    }

    // By an ordinary connection: Npgsql 10 cannot read the answer to TIMELINE_HISTORY.
    private async Task<byte[]> ReadHistoryAsync(uint timeline, CancellationToken ended) => await CanReadHistoryAsync(ended)
        ? await AskAsync<byte[]>($"SELECT pg_read_binary_file('pg_wal/{TimelineHistory.FileOf(timeline)}')", ended)
        : throw new InvalidDataException($"its history cannot be read. In database postgres, run: SET synchronous_commit = local; {Grant}");

    private async Task CommitAsync(WalRecord record)
    {
        if (!await propose(record))
        {
            throw new IOException("the archive or the leader changed while the server was checked");
        }
    }

    private async Task<T> AskAsync<T>(string query, CancellationToken ended)
    {
        await using NpgsqlConnection connection = new(server + ";Database=postgres;Pooling=false");
        await connection.OpenAsync(ended);
        await using NpgsqlCommand command = new(query, connection);
        return (T)(await command.ExecuteScalarAsync(ended))!;
    }
}
