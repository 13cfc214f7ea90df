namespace RaftActors.Protocol;

/// <summary>
/// A leader's applied index at its recent heartbeats. A follower's state machine keeps up if it is as far as the leader's was shortly
/// before.
/// </summary>
/// <remarks>
/// A number of entries says nothing about how long they take to apply, so lag is measured in heartbeats. A reply is compared with the
/// time at which its request was sent, so that a long round trip does not count as lag.
/// </remarks>
internal sealed class AppliedHistory
{
    /// <summary>
    /// How many samples of the leader's applied index are kept, one for each heartbeat. They cover the age of a follower's reply.
    /// </summary>
    private const int Length = 32;

    /// <summary>
    /// For each recent heartbeat, oldest first: the leader's next token (message sequence number) and its applied index then.
    /// </summary>
    private readonly List<(ulong NextToken, LogIndex Applied)> _samples = [];

    /// <summary>
    /// Records the leader's applied index at a heartbeat, with the token (sequence number) of its next message, so that followers' replies
    /// can be compared with it later. Drops the oldest sample if the history is full.
    /// </summary>
    public void Add(ulong nextToken, LogIndex applied)
    {
        if (_samples.Count == Length)
        {
            _samples.RemoveAt(0);
        }

        _samples.Add((nextToken, applied));
    }

    /// <summary>
    /// Replaces all samples of the leader's applied index by the current one. Called when the leader returns to frequent heartbeats,
    /// because the earlier ones were too far apart to measure a follower's lag by.
    /// </summary>
    public void Restart(ulong nextToken, LogIndex applied)
    {
        _samples.Clear();
        Add(nextToken, applied);
    }

    /// <summary>
    /// Returns the leader's applied index one to two heartbeats before it sent the message with this token, or the oldest one known. A
    /// follower whose reply to that message reports as much is keeping up.
    /// </summary>
    public LogIndex Before(ulong token) => _samples[Math.Max(0, _samples.FindLastIndex(s => s.NextToken <= token) - 1)].Applied;
}
