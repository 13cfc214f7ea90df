namespace RaftActors.Protocol;

/// <summary>How far a leader's state machine was at its recent heartbeats: the yardstick for its followers' state machines.</summary>
/// <remarks>
/// A number of entries says nothing about how long they take to apply, so lag is measured in heartbeats. A reply is compared with the
/// time at which its request was sent, so that a long round trip does not count as lag.
/// </remarks>
internal sealed class AppliedHistory
{
    private const int Length = 32;

    private readonly List<(ulong NextToken, LogIndex Applied)> _samples = [];

    public void Add(ulong nextToken, LogIndex applied)
    {
        if (_samples.Count == Length)
        {
            _samples.RemoveAt(0);
        }

        _samples.Add((nextToken, applied));
    }

    public void Restart(ulong nextToken, LogIndex applied)
    {
        _samples.Clear();
        Add(nextToken, applied);
    }

    /// <summary>What the leader had applied one to two heartbeats before it sent the message with this token.</summary>
    public LogIndex Before(ulong token) => _samples[Math.Max(0, _samples.FindLastIndex(s => s.NextToken <= token) - 1)].Applied;
}
