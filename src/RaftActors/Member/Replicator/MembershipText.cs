using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>Builds the texts that tell operators and clients why a member has no leader or takes no part in its stream.</summary>
internal static class MembershipText
{
    /// <summary>
    /// Describes a membership with everything in which the configuration and the stored one can differ. The members are sorted, so that two
    /// such texts can be compared.
    /// </summary>
    public static string Describe(StreamMembership membership)
    {
        StreamMembership sorted = new([.. membership.Members.OrderBy(m => m.Id)], default, membership.Quorum);
        IEnumerable<string> details = sorted.Members.Where(m => m.Priority != 0 || m.Group != 0)
            .Select(m => $", node {m.Id} with priority {m.Priority} in group {m.Group}");
        return sorted + string.Concat(details);
    }

    /// <summary>
    /// Explains why the other members ignore this one: it has lost its journal, or was removed. Null if it takes part, or is about to.
    /// </summary>
    public static string? WhyItTakesNoPart(RaftCore core)
    {
        if (core.HasLostJournal && core.Options.HealsEmptyDisks)
        {
            string remedy = core.LastEntry == EntryId.Zero
                ? "A leader heals it once the other voters are healthy, unless it was removed. The leader's health says more"
                : $"This disk has been replaced. {MemberFaults.SeeStatus}";
            return "this member lost its journal, so the others ignore it. " + remedy;
        }

        if (core.HasLostJournal)
        {
            return $"this member lost its journal after it joined, so the others ignore it. {MemberFaults.SeeStatus}";
        }

        return core.IsRemoved ? "this member was removed from the stream. Stop the stream on this node, or add the member again" : null;
    }

    /// <summary>
    /// Names the node's backup folder if the member knows of an existing stream but has neither entries nor a leader; otherwise null. All
    /// members end up like this if their disks are lost one after another, and none has a <see cref="FoundingVeto"/> then. But so does a
    /// single one beside healthy nodes, so only the diagnosis may advise a restore.
    /// </summary>
    public static string? WhyItMayNeedRestore(RaftCore core, StreamLink link) =>
        link is { Definition.IsDeclared: true, BackupFolder: { } folder }
        && core is { Leader.IsNone: true, Identity.IsGiven: true, Founding.Joins: false } && core.LastEntry == EntryId.Zero
            ? "no leader is known, and this node has no data. Follow 'raftactors status', which knows whether another node still has the "
                + $"data, or only the backups in {folder}"
            : null;

    /// <summary>Explains why a member knows no leader, with the most specific reason that applies.</summary>
    public static string WhyNoLeader(RaftCore core, StreamLink link) =>
        WhyNotDeployed(core, link) ?? WhyNotFounded(core, link) ?? WhyNotAdded(core, link) ?? WhyItMayNeedRestore(core, link)
        ?? (core.IsJoining ? "this member waits to be added to the stream" : "no leader is known");

    /// <summary>
    /// Explains what an empty member waits for before the stream is founded, that is, first created: the end of a veto (a backup folder
    /// shows that the stream has existed before), a node with the data to import, or the other founders. Null if it does not wait for that.
    /// </summary>
    public static string? WhyNotFounded(RaftCore core, StreamLink link) => link switch
    {
        _ when core.WhyNotFounded is null => null,
        { Status.Veto: { } veto } => veto.Reason,
        { Status.FileDifference: { } difference } => difference,
        { Definition.Import: { Exists: false } import } => $"the stream waits for a node that has its data: {import.WhyMissing}",
        _ => core.WhyNotFounded,
    };

    /// <summary>
    /// Explains that the stream has no leader because a deployment has not reached enough nodes; null if that is not the case. A deployment
    /// takes longer than any caller should wait, so requests are refused at once.
    /// </summary>
    public static string? WhyNotDeployed(RaftCore core, StreamLink link)
    {
        if (!link.Status.AwaitsRollout || !core.Leader.IsNone)
        {
            return null;
        }

        if (link.Status.FileDifference is { } difference)
        {
            return difference;
        }

        string? whyNotFounded = link.Status.Veto?.Reason ?? core.WhyNotFounded;
        return whyNotFounded is null
            ? $"stream {link.Definition.Label} has no leader, because too few nodes run a build that declares it"
            : $"stream {link.Definition.Label} does not exist yet, because the deployment has not reached all its nodes ({whyNotFounded})";
    }

    /// <summary>
    /// Explains that this member waits to be added to the stream, with the command that adds it. Null if it knows a membership or a leader,
    /// or a catalog will add it.
    /// </summary>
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
