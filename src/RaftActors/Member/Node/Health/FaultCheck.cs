using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Health;

/// <summary>Gives the diagnosis the codes for the health that a running member reports. Runs in the node's actor.</summary>
internal sealed class FaultCheck(INode node, Applying applying, MemberHealth member)
{
    public Faults FaultsOf(StreamHealth health) => health switch
    {
        StreamHealth.Failed when applying.Failure is not null => Faults.StateMachineFailed | node.Link.Gate.Fault,
        StreamHealth.Failed when member.WhyItLacksEntries is not null => OfLog() | OfEmptyLog(),
        StreamHealth.NoLeader => OfFounding() | OfEmptyLog() | OfBackups(),
        _ => Faults.None,
    };

    /// <inheritdoc cref="StreamStatus.StoppedAt"/>
    public LogIndex? StoppedAt(StreamHealth health) => health switch
    {
        StreamHealth.Failed => applying.Suspect,
        StreamHealth.Stalled => node.Link.CurrentCall?.HungEntry,
        _ => null,
    };

    /// <summary>Why the member lacks entries: it has lost them, unless a full disk keeps it from storing them.</summary>
    private Faults OfLog() => node.Core switch
    {
        { HasLostJournal: true, Options.HealsEmptyDisks: true, LastEntry.Index.Value: 0 } => Faults.LostData | Faults.AwaitsHealing,
        { HasLostJournal: true } => Faults.LostData,
        { HasForgottenEntries: true, Leader.IsNone: true } => Faults.OldDisk | Faults.AwaitsEntries,
        _ => node.Link.DiskSpace == DiskSpace.Exhausted ? Faults.None : Faults.OldDisk,
    };

    private Faults OfEmptyLog() =>
        node.Core.WhyNotFounded is null && MembershipText.WhyItMayNeedRestore(node.Core, node.Link) is not null
            ? Faults.AwaitsRestore
            : Faults.None;

    private Faults OfBackups() => node.Core.LastEntry.Index < node.Core.Options.KnownCommitted ? Faults.BehindBackups : Faults.None;

    private Faults OfFounding()
    {
        PublishedStatus status = node.Link.Status;
        if (node.Core.WhyNotFounded is null && !status.AwaitsRollout)
        {
            return Faults.None;
        }

        return status.Veto?.Fault ?? (status.FileDifference is null ? Faults.None : Faults.OtherImportFile);
    }
}
