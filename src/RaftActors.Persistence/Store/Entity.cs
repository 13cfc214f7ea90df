using System.Buffers.Binary;
using System.Data.Common;

namespace RaftActors.Persistence.Store;

/// <summary>The row of a persistence ID, in memory.</summary>
internal sealed class Entity(string id)
{
    // An older writer is refused by its numbers, unless as many of its events in a row were rejected.
    private const int RememberedWriters = 8;

    public string Id => id;

    /// <summary>0 if it has no row yet.</summary>
    public long Key { get; set; }

    /// <summary>The highest number that was stored.</summary>
    public long Highest { get; set; }

    /// <summary>Its events up to this number are deleted, although their rows may still exist.</summary>
    public long DeletedTo { get; set; }

    /// <summary>The last number of the latest write that ended with rejected events.</summary>
    public long Spent { get; set; }

    /// <summary>The hashes of its latest writers, the current one first.</summary>
    public byte[] Writers { get; private set; } = [];

    /// <summary>Where its latest events are. The table <c>runs</c> has the earlier ones.</summary>
    public RunList Recent { get; set; }

    public static Entity Find(Sql sql, string id)
    {
        using DbDataReader row = sql.Read("SELECT entity, highest, deleted_to, spent, writers, recent FROM entities WHERE id = ?", id);
        return !row.Read() ? new Entity(id) : new Entity(id)
        {
            Key = (long)row[0],
            Highest = (long)row[1],
            DeletedTo = (long)row[2],
            Spent = (long)row[3],
            Writers = (byte[])row[4],
            Recent = RunList.Of((byte[])row[5]),
        };
    }

    public Entity Copy() => (Entity)MemberwiseClone();

    /// <summary>Where its events with these numbers are, without the deleted ones. Reads as the caller enumerates.</summary>
    public IEnumerable<Run> RunsWithin(Sql sql, long after, long upTo)
    {
        after = Math.Max(after, DeletedTo);
        List<Run> recent = RunList.Decode(Recent.Bytes);
        IEnumerable<Run> runs = recent is [var first, ..] && first.First - 1 <= after ? recent : EarlierRuns(sql, after).Concat(recent);
        foreach (Run whole in runs.TakeWhile(run => run.First <= upTo))
        {
            if (whole.Within(after, upTo) is { } run)
            {
                yield return run;
            }
        }
    }

    public bool HasSuperseded(long writer) => IndexOf(writer) > 0;

    public void NoteWriter(long writer)
    {
        if (writer != 0 && IndexOf(writer) != 0)
        {
            byte[] writers = new byte[Math.Min(Writers.Length + sizeof(long), RememberedWriters * sizeof(long))];
            BinaryPrimitives.WriteInt64LittleEndian(writers, writer);
            Writers.AsSpan(0, writers.Length - sizeof(long)).CopyTo(writers.AsSpan(sizeof(long)));
            Writers = writers;
        }
    }

    private IEnumerable<Run> EarlierRuns(Sql sql, long after)
    {
        using DbDataReader lists = sql.Read("SELECT list FROM runs WHERE entity = ? AND up_to > ? ORDER BY up_to", Key, after);
        while (lists.Read())
        {
            foreach (Run run in RunList.Decode((byte[])lists[0]))
            {
                yield return run;
            }
        }
    }

    private int IndexOf(long writer)
    {
        for (int at = 0; at < Writers.Length; at += sizeof(long))
        {
            if (BinaryPrimitives.ReadInt64LittleEndian(Writers.AsSpan(at)) == writer)
            {
                return at / sizeof(long);
            }
        }

        return -1;
    }
}
