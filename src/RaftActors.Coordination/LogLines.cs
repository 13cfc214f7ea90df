using Akka.Event;
using RaftActors.Logs;

namespace RaftActors.Coordination;

/// <summary>Every line that leases and locks log. Their numbers are 660 to 689, 830 to 839, and 1040 to 1049.</summary>
internal static class LogLines
{
    public static void LocksLost(ILoggingAdapter log, int count, string reason) =>
        log.Event(660).Warning("This node has lost {Count} lease(s) and lock(s): {Reason}", count, reason);

    public static void SessionExpired(ILoggingAdapter log, string owner, int count) =>
        log.Event(661).Warning("{Owner} has stopped renewing its session. Its {Count} lease(s) and lock(s) are free again.", owner, count);

    public static void VotersUnavailable(ILoggingAdapter log, string reason) =>
        log.Event(662).Warning("A request to the voters of the lock stream failed and is retried: {Reason}", reason);

    public static void CallbackFailed(ILoggingAdapter log, Exception error, string name) =>
        log.Event(663).Error(error, "The callback for the lost lease {Name} threw an exception.", name);

    public static void ExpiryFailed(ILoggingAdapter log, string owner, string reason) =>
        log.Event(664).Debug("The session of {Owner} could not be expired or passed over yet: {Reason}", owner, reason);

    public static void PassedOver(ILoggingAdapter log, string owner, int count) =>
        log.Event(830).Warning("{Owner} has not taken its turn for {Count} lock(s). The next waiters go first.", owner, count);

    public static void WakeUpFailed(ILoggingAdapter log, string owner, string reason) =>
        log.Event(831).Debug("{Owner} could not be woken, and learns of its turn with its next renewal: {Reason}", owner, reason);

    public static void Downs(ILoggingAdapter log, string nodes, string survivors) => log.Event(832).Warning(
        "The split brain resolver downs [{Nodes}]. It keeps [{Survivors}], which reach each other and have a quorum of the voters.",
        nodes, survivors);

    public static void ResolverWaits(ILoggingAdapter log, string nodes) => log.Event(833).Warning(
        "[{Nodes}] are still unreachable. The split brain resolver downs nobody until a quorum of the voters are members of this cluster "
        + "and reach each other.",
        nodes);

    public static void DownsItself(ILoggingAdapter log, string reason) =>
        log.Event(834).Warning("The split brain resolver downs this node: {Reason}.", reason);

    public static void RoleUnknown(ILoggingAdapter log, string name) => log.Event(835).Warning(
        "The role of the singleton or shard with the lease {Name} cannot be read from its Props in this version of Akka.NET. "
        + "If others have the same name and another role, only one of them runs: give them different names.",
        name);

    public static void FoundsCluster(ILoggingAdapter log) =>
        log.Event(1040).Info("This node founds the Akka.Cluster: it has got the cluster lock, and has found no member of another.");

    public static void NotInCluster(ILoggingAdapter log, string reason) =>
        log.Event(1041).Warning("This node is not known to be in the Akka.Cluster: {Reason}.", reason);

    public static void EndsStrayCluster(ILoggingAdapter log, string member) => log.Event(1042).Error(
        "This node is in a second Akka.Cluster, beside that of {Member}. It downs itself, and has to restart.", member);

    public static void PredecessorExpired(ILoggingAdapter log, int count) => log.Event(1043).Info(
        "The process that ran on this data folder before has ended. Its {Count} lease(s) and lock(s) are free again.", count);

    public static void HasNoLease(ILoggingAdapter log, string reason) =>
        log.Event(1044).Error("A singleton or shard region is refused. {Reason}", reason);

    public static void WatchRepaired(ILoggingAdapter log, string actor) => log.Event(1045).Info(
        "{Actor} has restarted, and Akka.Remote has not reported that. This node's regions and proxies now use its successor.", actor);
}
