namespace RaftActors.Protocol;

/// <summary>The times that go with <see cref="RaftInput.PeerAlive"/>.</summary>
internal static class NodeHeartbeats
{
    /// <summary>While the latest one is this recent, the shell has yet to report the peer as silent, and will do so in time.</summary>
    public static bool IsFresh(RaftState state, TimeSpan aliveAt) => aliveAt > state.Now - (state.Options.ElectionTimeoutMin / 2);

    /// <summary>
    /// The follower's node may be there, but its answers do not arrive. Counted in heartbeats, since a pause or overload here sends fewer.
    /// </summary>
    public static bool IsCutOff(RaftOptions options, PeerProgress peer) =>
        peer.Unanswered > 15 * (options.ElectionTimeoutMax / options.HeartbeatInterval);

    /// <summary>For a timer that <see cref="RaftInput.PeerSilent"/> will cut short. A thousand streams then have few ticks.</summary>
    public static TimeSpan LongTimer(RaftOptions options) => options.ElectionTimeoutMax * 4;
}
