using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Health;

/// <summary>The codes for a <see cref="HealthFinding"/> that has several possible causes. Runs in the node's actor.</summary>
internal static class FaultCodes
{
    /// <summary>Why the member lacks entries: it has lost them, unless a full disk keeps it from storing them.</summary>
    public static Faults OfLog(INode node) => node.Core switch
    {
        { HasLostJournal: true, Options.HealsEmptyDisks: true, LastEntry.Index.Value: 0 } => Faults.LostData | Faults.AwaitsHealing,
        { HasLostJournal: true } => Faults.LostData,
        { HasForgottenEntries: true, Leader.IsNone: true } => Faults.OldDisk | Faults.AwaitsEntries,
        _ => node.Link.DiskSpace == DiskSpace.Exhausted ? Faults.None : Faults.OldDisk,
    };

    public static Faults OfEmptyLog(INode node) =>
        node.Core.WhyNotFounded is null && MembershipText.WhyItMayNeedRestore(node.Core, node.Link) is not null
            ? Faults.AwaitsRestore
            : Faults.None;

    public static Faults OfFounding(INode node)
    {
        PublishedStatus status = node.Link.Status;
        if (node.Core.WhyNotFounded is null && !status.AwaitsRollout)
        {
            return Faults.None;
        }

        return status.Veto?.Fault ?? (status.FileDifference is null ? Faults.None : Faults.OtherImportFile);
    }
}
