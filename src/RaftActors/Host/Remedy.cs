using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Resources;

namespace RaftActors.Internal.Host;

/// <summary>What cures a failed member. docs/reference/health.md has the table.</summary>
internal enum Remedy
{
    /// <summary>The member retries by itself.</summary>
    Retry,

    /// <summary>Only a restart of the process, so liveness fails.</summary>
    Restart,

    /// <summary>An operator. A restart would meet the same fault, and take the node's other streams down with it.</summary>
    Operator,
}

/// <summary>Chooses the <see cref="Remedy"/> for a failure.</summary>
internal static class Remedies
{
    /// <summary>The node has stopped.</summary>
    /// <param name="cause">Why.</param>
    /// <param name="mayRetry">The stream has started before, or belongs to a catalog. If not, it waits only for a held file.</param>
    /// <param name="wasStarting">The node failed while it recovered, which a restart would only repeat.</param>
    /// <param name="isOfState">Its state could not be opened. A retry does all that a restart would, and harms no other stream.</param>
    public static Remedy ForNode(Exception? cause, bool mayRetry, bool wasStarting, bool isOfState) =>
        StorageTrouble.IsHeldByAnother(cause) || (mayRetry && StorageTrouble.IsShortage(cause)) ? Remedy.Retry
        : cause is OutOfFilesException ? Remedy.Operator
        : cause is MemberFencedException or CommittedEntryDisputedException || StorageTrouble.IsDamage(cause) ? Remedy.Operator
        : mayRetry && isOfState && StorageTrouble.IsFailedAccess(cause) ? Remedy.Retry
        : !wasStarting || StorageTrouble.IsShortage(cause) || StorageTrouble.IsFailedAccess(cause) ? Remedy.Restart
        : Remedy.Operator;

    /// <summary>The state machine has stopped, and the node still votes.</summary>
    /// <remarks>
    /// A command can cause an <see cref="OutOfMemoryException"/> at every attempt, and only a running member can be told to skip it.
    /// </remarks>
    public static Remedy ForStateMachine(Exception cause) =>
        cause is not OutOfMemoryException && StorageTrouble.IsShortage(cause) ? Remedy.Retry : Remedy.Operator;
}
