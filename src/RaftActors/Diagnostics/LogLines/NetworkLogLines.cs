using Akka.Actor;
using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>The log lines about connections and their security. Those that a peer can cause are rate-limited. Thread-safe.</summary>
internal sealed class NetworkLogLines(ILoggingAdapter log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly RateLimitedLog _denied = new(Interval);
    private readonly RateLimitedLog _closed = new(Interval);

    private static TimeSpan Now => TimeSpan.FromMilliseconds(Environment.TickCount64);

    public void Denied(Address remote, string reason)
    {
        if (_denied.MayWrite(Now, out long suppressed))
        {
            log.Event(115).Warning(
                "Refused [{Remote}]: {Reason} ({Suppressed} similar messages suppressed)",
                remote, reason, suppressed);
        }
    }

    public void Closed(Address remote, string reason)
    {
        if (_closed.MayWrite(Now, out long suppressed))
        {
            log.Event(116).Info(
                "Closed the connection with [{Remote}]: {Reason} ({Suppressed} similar messages suppressed)",
                remote, reason, suppressed);
        }
    }

    public void Unsafe(string problem) => log.Event(117).Warning("Unsafe remoting: {Problem}. See docs/operations/security.md.", problem);

    public void NearMiss(string key, string meant) =>
        log.Event(118).Warning("The setting {Key} is unknown and has no effect. Did you mean {Meant}?", key, meant);

    public void Quarantined(string peer) => log.Event(120).Warning(
        "There is a quarantine between this node and [{Remote}]. RaftActors' own messages pass it if both have the transport adapter. "
        + "The application's actors stay cut off until one of the two restarts.",
        peer);

    public void DowningIgnoresVoters(string strategy) => log.Event(121).Warning(
        "Akka.Cluster downs nodes by the strategy {Strategy}, which knows nothing of voters. In a partition, or when one link breaks, "
        + "it can shut down their majority, and no stream serves until they are restarted. Call WithRaftLease and "
        + "WithRaftSplitBrainResolver on every node and set no strategy, or run the voters outside the cluster. See docs/guides/leases.md.",
        strategy);

    public void AdapterMissing(string section) => log.Event(119).Warning(
        "{Section}.applied-adapters does not list raft-actors: consensus shares Akka.Remote's queues with the application, and a "
        + "restarted node may not receive its peers' messages. Add it, or set akka.remote.use-passive-connections = off.",
        section);
}
