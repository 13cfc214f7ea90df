namespace RaftActors.Internal.Scheduling;

/// <summary>The configuration paths of the runtime's dispatcher and mailboxes.</summary>
internal static class HoconNames
{
    public const string Consensus = "raft-actors.dispatchers.consensus";
    public const string TwoLanes = "raft-actors.mailboxes.two-lanes";
    public const string Urgent = "raft-actors.mailboxes.urgent";
}
