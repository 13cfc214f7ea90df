namespace RaftActors.Protocol;

/// <summary>
/// Tracks the reads of log entries that are only in the journal. There is at most one for each peer and one for the state machine, and a
/// limit for all peers together, beyond which they take turns. So a slow disk or a slow peer holds up nobody else.
/// </summary>
internal sealed class EntryReads
{
    private readonly RaftState _state;

    /// <summary>
    /// The reads in progress by ticket: the peer that needs it (none for the state machine), its first index, and when it began.
    /// </summary>
    private readonly Dictionary<long, (NodeId For, LogIndex First, TimeSpan Since)> _open = [];

    /// <summary>
    /// The peers that wait for their turn, because <see cref="RaftOptions.MaxEntryReads"/> reads for peers were in progress; oldest first.
    /// </summary>
    private readonly Queue<NodeId> _waiting = new();

    /// <summary>The number of the latest read. The runtime's answer repeats it.</summary>
    private long _ticket;

    public EntryReads(RaftState state) => _state = state;

    /// <summary>The number of journal reads in progress.</summary>
    public int Count => _open.Count;

    /// <summary>The number of reads that have failed, or returned other entries than the log has.</summary>
    public long Failed { get; private set; }

    /// <summary>
    /// Asks the runtime to read entries from the journal, unless a read for the same reader is in progress. If too many reads for peers are
    /// in progress, a peer is queued instead.
    /// </summary>
    /// <param name="reader">The peer that needs them; <see cref="NodeId.None"/> for this member's own state machine.</param>
    /// <param name="first">The first index.</param>
    /// <param name="last">The last index.</param>
    /// <param name="maxBytes">The most bytes to read; at least one batch is read.</param>
    public void Request(NodeId reader, LogIndex first, LogIndex last, long maxBytes)
    {
        int peerReads = 0;
        foreach ((NodeId activeReader, _, _) in _open.Values)
        {
            if (activeReader == reader)
            {
                return;
            }

            peerReads += activeReader.IsNone ? 0 : 1;
        }

        if (!reader.IsNone && peerReads >= _state.Options.MaxEntryReads)
        {
            if (!_waiting.Contains(reader))
            {
                _waiting.Enqueue(reader);
            }

            return;
        }

        _ticket++;
        _open.Add(_ticket, (reader, first, _state.Now));
        _state.Emit(new Effect.ReadEntries(_ticket, reader, first, last, maxBytes));
    }

    /// <summary>Removes the journal read with this number from those in progress, because the runtime has answered it.</summary>
    /// <returns>The reader and the first index of that read; null if the ticket is unknown.</returns>
    public (NodeId For, LogIndex First)? End(long ticket) => _open.Remove(ticket, out var read) ? (read.For, read.First) : null;

    /// <summary>
    /// True if a journal read has been in progress for <paramref name="timeout"/>, and the peer waits for that read, or is queued until a
    /// read ends. The leader then knows that its own disk keeps that peer from catching up.
    /// </summary>
    public bool IsStuck(NodeId peer, TimeSpan timeout) => _open.Count > 0
        && _open.Values.Any(read => _state.Now - read.Since >= timeout && (read.For == peer || _waiting.Contains(peer)));

    /// <summary>Counts a read that has failed or returned the wrong entries.</summary>
    public void CountFailure() => Failed++;

    /// <summary>
    /// The number of peers that are queued for a read from the journal, because the limit on concurrent reads was reached.
    /// </summary>
    public int Waiting => _waiting.Count;

    /// <summary>Dequeues the peer that has waited longest because of the limit on concurrent journal reads; false if none waits.</summary>
    public bool TryTakeWaiting(out NodeId reader) => _waiting.TryDequeue(out reader);
}
