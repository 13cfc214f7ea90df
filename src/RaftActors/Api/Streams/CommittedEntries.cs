using System.Collections;
using RaftActors.Internal.Client.Requests;

namespace RaftActors;

/// <summary>
/// Committed application entries, oldest first. Enumerating it with <c>foreach</c> allocates nothing. Indexes need not be consecutive:
/// entries of the protocol itself (the first entry of a term, memberships) are left out, and so are duplicates of session commands.
/// </summary>
public sealed class CommittedEntries : IEnumerable<CommittedEntry>
{
    /// <summary>The batch of log entries that these entries are a part of.</summary>
    private readonly EntryBatch _batch;

    /// <summary>
    /// The log index at which these entries begin. One call of the state machine's <c>Apply</c> may get only a part of a batch.
    /// </summary>
    private readonly LogIndex _from;

    /// <summary>
    /// The last log index that these entries may have. One call of the state machine's <c>Apply</c> may get only a part of a batch.
    /// </summary>
    private readonly LogIndex _to;

    /// <summary>
    /// The receivers of the replies, one slot for each index from <see cref="_firstWaiter"/> on; null if nobody needs a reply.
    /// </summary>
    private readonly IProposalResult?[]? _waiters;

    /// <summary>
    /// The log index that the first slot of <see cref="_waiters"/> belongs to. An entry's distance from it is the slot of the proposal that
    /// gets the entry's reply.
    /// </summary>
    private readonly LogIndex _firstWaiter;

    /// <summary>
    /// By position in the batch: true for a command that is left out, such as a duplicate or a skipped one. Null if there is none.
    /// </summary>
    private readonly bool[]? _skipped;

    /// <summary>
    /// The index of the entry that was enumerated last; 0 before the first. Other threads read it to find the entry of a call that hangs.
    /// </summary>
    private long _reached;

    /// <summary>
    /// Creates a view of the application's entries in an index range of a batch. <paramref name="count"/> is their number, without the
    /// skipped ones.
    /// </summary>
    internal CommittedEntries(
        EntryBatch batch, LogIndex from, LogIndex to, int count, IProposalResult?[]? waiters, LogIndex firstWaiter, bool[]? skipped = null)
    {
        _batch = batch;
        _from = from;
        _to = to;
        Count = count;
        _waiters = waiters;
        _firstWaiter = firstWaiter;
        _skipped = skipped;
    }

    /// <summary>The index of the first entry.</summary>
    public LogIndex First
    {
        get
        {
            Enumerator entries = new(this, isTracked: false);
            entries.MoveNext();
            return entries.Current.Index;
        }
    }

    /// <summary>The index of the last entry.</summary>
    public LogIndex Last
    {
        get
        {
            LogIndex last = LogIndex.Zero;
            for (Enumerator entries = new(this, isTracked: false); entries.MoveNext();)
            {
                last = entries.Current.Index;
            }

            return last;
        }
    }

    /// <summary>The number of entries, at least 1.</summary>
    public int Count { get; }

    /// <summary>
    /// The state machine version under which these entries were written (<see cref="IStateMachine.StateMachineVersion"/>). It is the same
    /// on every member and in every replay, so changed logic should depend on it.
    /// </summary>
    public int EffectiveVersion { get; internal set; }

    /// <summary>
    /// The index of the entry at which a typed state machine threw; null if it has not. It tells the runtime which command to blame for the
    /// failure.
    /// </summary>
    internal LogIndex? FailedAt { get; set; }

    /// <summary>
    /// The index from which on the state machine has reported this call's entries as not applied; null if it has not rolled back.
    /// </summary>
    internal LogIndex? RolledBackFrom { get; private set; }

    /// <summary>The error that the state machine gave with its rollback; null if it has not rolled back.</summary>
    internal Exception? RollbackError { get; private set; }

    /// <summary>
    /// The index of the entry that was enumerated last, or of the first if none was. It names the entry of a call that hangs. Thread-safe.
    /// </summary>
    internal LogIndex Reached => Volatile.Read(ref _reached) is > 0 and var index ? new LogIndex(index) : First;

    /// <summary>
    /// Called with each entry's index as it is enumerated, so that a crash can be traced to it. Null unless the previous process may have
    /// died in one of these entries.
    /// </summary>
    internal Action<LogIndex>? OnReached { get; set; }

    /// <summary>True once the state machine's <c>Apply</c> has returned. A rollback is no longer possible then.</summary>
    internal bool IsOver { get; set; }

    /// <summary>
    /// True from when the waiting clients are answered. Entries that are enumerated later have no waiter, because its proposal may be
    /// reused.
    /// </summary>
    internal bool IsAnswered { get; set; }

    /// <summary>
    /// Reports, from within <see cref="IStateMachine.Apply"/>, that the last <paramref name="count"/> entries of this call were not
    /// applied: the state is as it was before them. The state machine enters its error state, the applied index stays just before them, and
    /// clients that wait for one of them get <see cref="CommittedNotApplied"/>. Consensus continues.
    /// </summary>
    /// <param name="count">How many, counted from the last entry of this call, from 1 to <see cref="Count"/>.</param>
    /// <param name="error">What went wrong; goes to <see cref="IStateMachine.OnError"/>, to the observer and into the status.</param>
    /// <exception cref="ArgumentOutOfRangeException">There are not that many.</exception>
    /// <exception cref="InvalidOperationException">The call of <see cref="IStateMachine.Apply"/> has returned.</exception>
    public void RollBack(int count, Exception error)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, Count);
        int left = Count - count;
        foreach (CommittedEntry entry in this)
        {
            if (left == 0)
            {
                RollBackFrom(entry.Index, error);
                return;
            }

            left--;
        }
    }

    /// <summary>Like <see cref="RollBack"/>, given the first entry that was not applied.</summary>
    /// <param name="first">
    /// Its index, which must be among the entries of this call. If called more than once, the lowest index counts.
    /// </param>
    /// <param name="error">What went wrong.</param>
    /// <exception cref="ArgumentOutOfRangeException">No entry of this call has that index.</exception>
    /// <exception cref="InvalidOperationException">The call of <see cref="IStateMachine.Apply"/> has returned.</exception>
    public void RollBackFrom(LogIndex first, Exception error)
    {
        ArgumentNullException.ThrowIfNull(error);
        if (IsOver)
        {
            throw new InvalidOperationException("These entries are valid only during the Apply call that received them.");
        }

        bool isAmongEntries = false;
        foreach (CommittedEntry entry in this)
        {
            isAmongEntries |= entry.Index == first;
        }

        if (!isAmongEntries)
        {
            throw new ArgumentOutOfRangeException(nameof(first), first, $"The entries of this call are {First} to {Last}.");
        }

        if (RolledBackFrom is null || first < RolledBackFrom)
        {
            RolledBackFrom = first;
            RollbackError = error;
        }
    }

    /// <summary>Walks the entries without allocating.</summary>
    public Enumerator GetEnumerator() => new(this, isTracked: true);

    IEnumerator<CommittedEntry> IEnumerable<CommittedEntry>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>
    /// Leaves out an entry that is to be skipped: gives it <paramref name="reply"/> in place of the state machine's, and returns the other
    /// entries. Returns null if none is left, and this instance if it has no entry at that index.
    /// </summary>
    internal CommittedEntries? Without(LogIndex index, ReadOnlyMemory<byte> reply)
    {
        foreach (CommittedEntry entry in this)
        {
            if (entry.Index == index)
            {
                entry.Reply(reply);
                bool[] skipped = _skipped is null ? new bool[_batch.Count] : [.. _skipped];
                skipped[index - _batch.FirstIndex] = true;
                return Count == 1 ? null : new CommittedEntries(_batch, _from, _to, Count - 1, _waiters, _firstWaiter, skipped);
            }
        }

        return this;
    }

    /// <summary>
    /// Returns the bytes of the command at this index; null if that is not one of these entries. Thread-safe. The runtime uses it to get at
    /// the command of a call that hangs.
    /// </summary>
    internal ReadOnlyMemory<byte>? DataOf(LogIndex index) =>
        index >= _from && index <= _to && !IsSkipped(index) && _batch[index] is { Kind: EntryKind.Normal } entry
            ? entry.Data
            : default(ReadOnlyMemory<byte>?);

    /// <summary>True if the command at this index is left out, so that the state machine does not get it.</summary>
    private bool IsSkipped(LogIndex index) => _skipped is not null && _skipped[index - _batch.FirstIndex];

    /// <summary>Returns the receiver of an entry's reply; null if there is none, or if the clients have been answered already.</summary>
    private IProposalResult? Waiter(LogIndex index)
    {
        if (_waiters is null || IsAnswered)
        {
            return null;
        }

        long at = index - _firstWaiter;
        return at >= 0 && at < _waiters.Length ? _waiters[at] : null;
    }

    /// <summary>Walks committed entries in order.</summary>
    public struct Enumerator : IEnumerator<CommittedEntry>
    {
        /// <summary>The entries that are enumerated, which give the index range, the skips and the waiters.</summary>
        private readonly CommittedEntries _entries;

        /// <summary>
        /// True if this enumerator records its progress in <see cref="Reached"/>. False for <see cref="First"/> and <see cref="Last"/>,
        /// which apply nothing.
        /// </summary>
        private readonly bool _isTracked;

        /// <summary>
        /// The position in the whole batch, which also has entries that are not the application's, or are outside of the range.
        /// </summary>
        private EntryBatch.Enumerator _batch;

        /// <summary>
        /// Starts before the first entry. With <paramref name="isTracked"/>, it records each entry that it reaches, so that a hang or a
        /// crash can be traced to that entry.
        /// </summary>
        internal Enumerator(CommittedEntries entries, bool isTracked)
        {
            _entries = entries;
            _isTracked = isTracked;
            _batch = entries._batch.GetEnumerator();
        }

        /// <summary>The entry that the last <see cref="MoveNext"/> found.</summary>
        public CommittedEntry Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        /// <summary>Advances to the next entry; false after the last.</summary>
        public bool MoveNext()
        {
            while (_batch.MoveNext())
            {
                LogEntry entry = _batch.Current;
                if (entry.Id.Index > _entries._to)
                {
                    return false;
                }

                if (entry.Kind == EntryKind.Normal && entry.Id.Index >= _entries._from && !_entries.IsSkipped(entry.Id.Index))
                {
                    if (_isTracked)
                    {
                        Volatile.Write(ref _entries._reached, entry.Id.Index.Value);
                        _entries.OnReached?.Invoke(entry.Id.Index);
                    }

                    Current = new CommittedEntry(entry, _entries.Waiter(entry.Id.Index));
                    return true;
                }
            }

            return false;
        }

        /// <inheritdoc/>
        public void Reset() => _batch.Reset();

        /// <inheritdoc/>
        public readonly void Dispose()
        {
        }
    }
}
