namespace RaftActors.Features.Tables;

/// <summary>The client sessions of a state on disk, as records of its store. They are all in memory too.</summary>
/// <remarks>
/// A session has the key <see cref="RecordKeys.Sessions"/>, id; each of its results the same key followed by the serial. The values are
/// their bytes in a snapshot (<see cref="SessionTable"/>), and cannot be extended. <see cref="Summary.Sessions"/>: the log time, the
/// number of sessions, and the two deadlines of the clock, all times in ticks; a deadline is stored plus 1, or as 0 if there is none.
/// Results without their session are garbage.
/// </remarks>
internal sealed class SessionRecords(IRecordStore records)
{
    private const int MinDeletions = 32;

    private readonly SummaryRecord _summary = new(records, Summary.Sessions, 4);

    // Many sessions can expire with one entry, so their results are deleted over the next batches.
    private readonly Queue<(ulong Session, Queue<ulong> Serials)> _garbage = [];

    /// <summary>For a state that moves into this empty store: the next <see cref="Flush"/> writes the whole table.</summary>
    public static SessionRecords Adopt(IRecordStore records, SessionTable table)
    {
        table.TrackAll();
        return new(records);
    }

    /// <summary>The stored table, which tracks its changes for <see cref="Flush"/>.</summary>
    public SessionTable Load()
    {
        SessionTable? table = SessionTable.Assemble(new TimeSpan(_summary[0]), (Deadline(_summary[2]), Deadline(_summary[3])), Stored());
        if (table is null || table.Count != _summary[1])
        {
            throw records.Damage("has impossible contents");
        }

        table.Changed = [];
        return table;
    }

    /// <summary>Writes what has changed, in the open batch.</summary>
    public void Flush(SessionTable sessions)
    {
        int results = 0;
        foreach (ClientSession session in sessions.Changed!)
        {
            HashSet<ulong> serials = session.ChangedSerials!;
            session.ChangedSerials = null;
            results += serials.Count;
            if (sessions.IsOpen(session.Id))
            {
                Write(session, serials);
            }
            else
            {
                records.Delete(KeyOf(session.Id));
                serials.UnionWith(session.Results.Keys);
                _garbage.Enqueue((session.Id, new(serials)));
            }
        }

        DeleteGarbage(MinDeletions + (2 * (results + sessions.Changed.Count)));
        sessions.Changed.Clear();
        _summary.Write([sessions.LogTime.Ticks, sessions.Count, Number(sessions.Deadlines.Expiry), Number(sessions.Deadlines.Fresh)]);
    }

    /// <inheritdoc cref="FeatureTable.DeleteGarbage"/>
    public bool DeleteGarbage(int limit)
    {
        for (; limit > 0 && _garbage.TryPeek(out var oldest); limit--)
        {
            if (oldest.Serials.TryDequeue(out ulong serial))
            {
                records.Delete(KeyOf(oldest.Session, serial));
            }
            else
            {
                _garbage.Dequeue();
            }
        }

        return _garbage.Count > 0;
    }

    private static long Number(TimeSpan deadline) => deadline == TimeSpan.MaxValue ? 0 : deadline.Ticks + 1;

    private static TimeSpan Deadline(long number) => number == 0 ? TimeSpan.MaxValue : new TimeSpan(number - 1);

    private static byte[] KeyOf(ulong session) => RecordKeys.Of(RecordKeys.Sessions, (long)session);

    private static byte[] KeyOf(ulong session, ulong serial) => RecordKeys.Of(RecordKeys.Sessions, (long)session, (long)serial);

    private void Write(ClientSession session, HashSet<ulong> serials)
    {
        byte[] value = new byte[SessionTable.SessionBytes];
        SessionTable.Write(session, value);
        records.Put(KeyOf(session.Id), value);
        foreach (ulong serial in serials)
        {
            if (session.Results.TryGetValue(serial, out RememberedResult? result))
            {
                value = new byte[SessionTable.ResultBytes + result.Result.Length];
                SessionTable.Write(result, value);
                records.Put(KeyOf(session.Id, serial), value);
            }
            else
            {
                records.Delete(KeyOf(session.Id, serial));
            }
        }
    }

    /// <summary>Each session, followed by its results.</summary>
    private IEnumerable<byte[]> Stored()
    {
        List<byte> bytes = [];
        Queue<ulong>? orphans = null;
        long? current = null;
        foreach ((byte[] key, byte[] value) in records.All(RecordKeys.Sessions))
        {
            bool isSession = key.Length == 1 + sizeof(long);
            long id = isSession || key.Length == 1 + (2 * sizeof(long))
                ? RecordKeys.NumberIn(key, 0)
                : throw records.Damage("has a bad key");
            if (id != current)
            {
                if (bytes.Count > 0)
                {
                    yield return [.. bytes];
                }

                bytes.Clear();
                (current, orphans) = (id, isSession ? null : new Queue<ulong>());
                if (orphans is not null)
                {
                    _garbage.Enqueue(((ulong)id, orphans));
                }
            }

            if (orphans is null)
            {
                bytes.AddRange(value);
            }
            else
            {
                orphans.Enqueue((ulong)RecordKeys.NumberIn(key, 1));
            }
        }

        if (bytes.Count > 0)
        {
            yield return [.. bytes];
        }
    }
}
