using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>What operators read about a member's place in its stream.</summary>
internal static class MembershipText
{
    /// <summary>Everything that configuration and storage can disagree about, sorted so that texts can be compared.</summary>
    public static string Describe(StreamMembership membership)
    {
        StreamMembership sorted = new([.. membership.Members.OrderBy(m => m.Id)], default, membership.Quorum);
        IEnumerable<string> details = sorted.Members.Where(m => m.Priority != 0 || m.Group != 0)
            .Select(m => $", node {m.Id} with priority {m.Priority} in group {m.Group}");
        return sorted + string.Concat(details);
    }

    /// <summary>Null while a member takes part, or will by itself.</summary>
    public static string? WhyItTakesNoPart(RaftCore core) =>
        core is { HasLostJournal: true, Options.HealsEmptyDisks: true }
            ? "this member lost its journal, so the others ignore it. " + (core.LastEntry == EntryId.Zero
                ? "A leader heals it once the other voters are healthy, unless it was removed. The leader's health says more"
                : $"This disk has been replaced. {MemberFaults.SeeStatus}")
        : core.HasLostJournal ? $"this member lost its journal after it joined, so the others ignore it. {MemberFaults.SeeStatus}"
        : core.IsRemoved ? "this member was removed from the stream. Stop the stream on this node, or add the member again"
        : null;

    /// <summary>
    /// Null unless the node has backups, and the member knows of an existing stream, but has neither its entries nor a leader. All members
    /// end up like this if their disks are lost one after another. None has a <see cref="FoundingVeto"/> then, because none would found.
    /// </summary>
    public static string? WhyItMayNeedRestore(RaftCore core, StreamLink link) =>
        link is { Definition.IsDeclared: true, BackupFolder: { } folder }
        && core is { Leader.IsNone: true, Identity.IsGiven: true, Founding.Joins: false } && core.LastEntry == EntryId.Zero
            ? $"no leader is known, and this node has no data; see whether {folder} holds backups. {FoundingVeto.Remedies(folder)}"
            : null;

    /// <summary>Why a member knows no leader.</summary>
    public static string WhyNoLeader(RaftCore core, StreamLink link) =>
        WhyNotDeployed(core, link) ?? WhyNotFounded(core, link) ?? WhyNotAdded(core, link) ?? WhyItMayNeedRestore(core, link)
        ?? (core.IsJoining ? "this member waits to be added to the stream" : "no leader is known");

    /// <summary>Null unless the member is empty, and waits for the listed nodes.</summary>
    public static string? WhyNotFounded(RaftCore core, StreamLink link) => link switch
    {
        _ when core.WhyNotFounded is null => null,
        { Status.Veto: { } veto } => veto.Reason,
        { Definition.Import: { Exists: false } import } => $"the stream waits for a node that has its data: {import.WhyMissing}",
        _ => core.WhyNotFounded,
    };

    /// <summary>Null unless the stream waits for a deployment, which takes longer than any caller should wait.</summary>
    public static string? WhyNotDeployed(RaftCore core, StreamLink link) =>
        !link.Status.AwaitsRollout || !core.Leader.IsNone ? null
        : (link.Status.Veto?.Reason ?? core.WhyNotFounded) is { } founding
            ? $"stream {link.Definition.Label} does not exist yet, because the deployment has not reached all its nodes ({founding})"
            : $"stream {link.Definition.Label} has no leader, because too few nodes run a build that declares it";

    /// <summary>How a node gets into the stream that it waits for; null when it does not wait, or a catalog adds it.</summary>
    public static string? WhyNotAdded(RaftCore core, StreamLink link)
    {
        if (!core.Membership.Members.IsEmpty || !core.Leader.IsNone || link.Definition.Catalog is not null)
        {
            return null;
        }

        StreamDefinition definition = link.Definition;
        string founded = core.Founding is { IsExact: true } founding ? $", which was founded by {founding.Membership}" : string.Empty;
        string own = definition.Members.FirstOrDefault(m => m.Id == link.Self)?.Address ?? "HOST:PORT";
        string member = definition.Members
            .FirstOrDefault(m => m.Id != link.Self && core.Founding?.Membership.Find(m.Id) is not null)?.Address ?? "MEMBER";
        return $"this member waits to be added to the stream{founded}. "
            + $"Run: raftactors nodes add --node {member} --new {link.Self}={own}";
    }
}
