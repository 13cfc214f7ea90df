namespace RaftActors.Protocol;

/// <summary>
/// Replaces the heartbeats of a quiesced member (<see cref="Effect.Quiesced"/>). The shell of each such member sends
/// <see cref="StillQuiescent"/> to the peers that it watches, for all its streams at once, and receives the same from them. Not
/// thread-safe.
/// </summary>
internal sealed class QuiescenceWatch
{
    private readonly NodeId[] _peers;
    private readonly TimeSpan[] _heardAt;

    /// <summary>Begins to watch.</summary>
    /// <param name="quiesced">What the core has said.</param>
    /// <param name="now">The time, on the clock that all other calls use.</param>
    public QuiescenceWatch(Effect.Quiesced quiesced, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(quiesced);
        Term = quiesced.Term;
        _peers = [.. quiesced.Watched];
        _heardAt = new TimeSpan[_peers.Length];
        Array.Fill(_heardAt, now);
    }

    /// <summary>
    /// The term in which the member has quiesced. A peer that has quiesced in another term does not follow the same leader.
    /// </summary>
    public Term Term { get; }

    /// <summary>The watched peers, which in turn must hear from this member.</summary>
    public IReadOnlyList<NodeId> Peers => _peers;

    /// <summary>Records that a member has reported that it is still quiesced.</summary>
    /// <returns>True when it is one of those that are watched, and follows the same leader.</returns>
    public bool Heard(NodeId from, Term term, TimeSpan now)
    {
        int at = Array.IndexOf(_peers, from);
        if (at < 0 || term != Term)
        {
            return false;
        }

        _heardAt[at] = now;
        return true;
    }

    /// <summary>
    /// A peer that has been silent for the given time; none if all are reachable. The core learns it by <see cref="RaftInput.PeerSilent"/>.
    /// </summary>
    public NodeId FindSilent(TimeSpan now, TimeSpan patience)
    {
        for (int i = 0; i < _peers.Length; i++)
        {
            if (now - _heardAt[i] >= patience)
            {
                return _peers[i];
            }
        }

        return NodeId.None;
    }

    /// <summary>Discounts a pause of this process, during which it could not receive anything.</summary>
    public void Forgive(TimeSpan pause)
    {
        for (int i = 0; i < _heardAt.Length; i++)
        {
            _heardAt[i] += pause;
        }
    }
}
