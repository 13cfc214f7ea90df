using RaftActors.Features.Tables;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The parts that a member has received of a commit too large for one log entry (its <see cref="WriteQueue.Upload"/>). Each is one of the
/// runtime's records, under its index, so that they survive a restart and are in copies of the state. Only the queue says how many of them
/// count.
/// </summary>
/// <param name="store">The member's store.</param>
/// <param name="count">How many parts the store has when it is opened.</param>
internal sealed class StoredParts(SqliteStore store, int count)
{
    /// <summary>
    /// One more than the highest index of a stored part of a large commit. It bounds the range of records to delete when parts are no
    /// longer needed.
    /// </summary>
    private int _end = count;

    /// <summary>Stores the part of a large commit with this index, in place of any earlier one.</summary>
    public void Put(int index, byte[] bytes)
    {
        store.PutBuffered(KeyOf(index), bytes);
        _end = Math.Max(_end, index + 1);
    }

    /// <summary>Reads the first so many parts from the store, lazily and in order.</summary>
    /// <exception cref="CommandAbortedException">A part is missing. Other members may have it, so this is no rejection.</exception>
    public IEnumerable<byte[]> Read(int parts) => Enumerable.Range(0, parts).Select(index =>
        store.Get(KeyOf(index)) ?? throw new CommandAbortedException($"Part {index} of a large write is missing on this member."));

    /// <summary>
    /// Deletes the stored parts of a large commit, except the first so many. That frees them once their commit is applied or given up.
    /// </summary>
    public void Truncate(int parts)
    {
        if (_end > parts)
        {
            store.DeleteBuffered(KeyOf(parts), KeyOf(_end));
            _end = parts;
        }
    }

    /// <summary>Returns the key of the record that holds the part of a large commit with this index.</summary>
    private static byte[] KeyOf(int index) => RecordKeys.Of(RecordKeys.WriteParts, index);
}
