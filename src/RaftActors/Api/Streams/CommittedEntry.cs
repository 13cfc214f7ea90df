using RaftActors.Internal.Client.Requests;

namespace RaftActors;

/// <summary>One committed entry, as the state machine and observers see it.</summary>
public readonly struct CommittedEntry
{
    /// <summary>The receiver of this entry's reply; null if nobody needs it on this member.</summary>
    private readonly IProposalResult? _waiter;

    /// <summary>
    /// The waiter's reuse count when this entry was created. It keeps a late reply from reaching a later user of a pooled proposal.
    /// </summary>
    private readonly int _reuseCount;

    /// <summary>Copies the fields of a log entry, and remembers the receiver of its reply with that one's current reuse count.</summary>
    internal CommittedEntry(in LogEntry entry, IProposalResult? waiter)
    {
        Index = entry.Id.Index;
        Term = entry.Id.Term;
        Key = entry.Key;
        Data = entry.Data;
        _waiter = waiter;
        _reuseCount = waiter?.ReuseCount ?? 0;
    }

    /// <summary>Its log index.</summary>
    public LogIndex Index { get; }

    /// <summary>The term in which it was proposed.</summary>
    public Term Term { get; }

    /// <summary>The proposer's <see cref="ProposeOptions.Key"/>; 0 for none.</summary>
    public ulong Key { get; }

    /// <summary>The proposer's bytes. Never changed, never reused: they may be kept.</summary>
    public ReadOnlyMemory<byte> Data { get; }

    /// <summary>
    /// True when a client waits for the result through this member. It differs from member to member: use it to save work on the
    /// reply, never to decide what happens to the state. True on every member for session commands, whose replies are stored.
    /// </summary>
    public bool HasWaiter => _waiter is not null;

    /// <summary>
    /// Sets the result that the proposer receives; without this call it is empty. Does nothing when no client waits on this member. The
    /// reply to a session command is stored with the session and returned again if the command is repeated, so it must be the same on every
    /// member.
    /// </summary>
    /// <param name="result">Not copied, so it must not be changed afterwards.</param>
    public void Reply(ReadOnlyMemory<byte> result) => _waiter?.SetResult(result, _reuseCount);
}
