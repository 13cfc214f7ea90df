using System.Diagnostics.Metrics;
using RaftActors.Features.Tables;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using Tag = System.Collections.Generic.KeyValuePair<string, object?>;

namespace RaftActors.Internal.Diagnostics;

/// <summary>The gauges that are read from the members' status.</summary>
internal sealed class StatusGauges
{
    // Lower than the thresholds of the alerts, so that a graph shows how a problem began.
    private const int NotablePeerLag = 1000;
    private const int NotableSecondsOverdue = 10;

    private static readonly (Role Role, Tag Tag)[] RoleTags =
        [.. Enum.GetValues<Role>().Select(r => (r, new Tag("raftactors.role", ProposalMeasure.Snake(r.ToString()))))];

    private static readonly (StreamHealth Health, Tag Tag)[] HealthTags =
        [.. Enum.GetValues<StreamHealth>().Select(h => (h, new Tag("raftactors.health", MemberReport.WordFor(h))))];

    private readonly MeterParts _meters;
    private readonly Func<IEnumerable<WatchedMember>> _members;
    private readonly List<StreamGauge> _gauges = [];
    private readonly List<Instrument> _ofNodes = [];

    public StatusGauges(MeterParts meters, Func<IEnumerable<WatchedMember>> members)
    {
        (_meters, _members) = (meters, members);
        AddForNodes("streams", "{stream}", "The streams of a node, by health.", CountStreams);
        AddDisks("free", "By", "Free space on the disk of a data folder.", volume => volume.Usage?.Free);
        AddDisks("low", "{disk}", "1 while that disk is nearly full, or full.", volume => volume.IsLow ? 1 : 0);
        AddDisks("full", "{disk}", "1 while that disk counts as full.", volume => volume.Space != DiskSpace.Enough ? 1 : 0);
        AddFiles("open", "File descriptors that the process has open.", usage => usage.Open);
        AddFiles("limit", "File descriptors that the process may have open.", usage => usage.Limit);

        AddForNodes("backup.age", "s", "The age of the oldest entry that the backup folder cannot restore.", BackupAges);
        Add("role", "{member}", "1 for the role that this member has, 0 for the others.", m => Roles(m.Status));
        Add("health", "{member}", "1 for the health that this member has, 0 for the others.", m => Healths(m.Status));
        Add("ready", "{member}", "1 when this member is running, is up to date and knows a leader.", s =>
            s.IsReady ? new Reading(1, ReadingPriority.Presence) : new Reading(0, ReadingPriority.Problem));
        Add("term", "{term}", "The current term.", s => new Reading(s.Term.Value));
        Add("state.diverged", "{member}", "1 when this member is diverged or disputed.", s =>
            ProblemUnlessZero(s.Health is StreamHealth.Diverged or StreamHealth.Disputed ? 1 : 0));
        Add("state.verified.index", "{entry}", "Where the state last matched.", s => new Reading(s.VerifiedIndex.Value));
        Add("version.effective", "{version}", "The state machine version in force.", s => new Reading(s.EffectiveVersion));
        Add("finalization.blocked", "{member}", "1 for each node that keeps this member's build from being finalized.", Blocking);
        Add("commit.index", "{entry}", "The highest index known to be committed.", s => new Reading(s.CommitIndex.Value));
        Add("commit.lag", "{entry}", "Entries in this member's log that are not known to be committed.", s =>
            new Reading(s.Entries.Count(s.CommitIndex, s.LastEntry.Index)));
        Add("apply.lag", "{entry}", "Committed entries that are not applied here yet.", s =>
            ProblemUnlessZero(s.Entries.Count(s.AppliedIndex, s.CommitIndex)));
        Add("peer.lag", "{entry}", "Entries of the leader's log that a peer does not have on its disk; only the leader knows.", PeerLags);
        Add("peer.up", "{member}", "1 while a peer answers and is replicated to; only the leader knows.", PeersUp);
        Add("active_requests", "{request}", "Requests of clients that are not answered yet.", s => new Reading(s.Queues.OpenRequests));
        Add("queue.size", "{item}", "What waits in the stream's actors, by queue.", m => Queues(m.Status.Queues));
        Add("journal.pending", "By", "Bytes handed to the journal that are not confirmed yet.", s => new Reading(s.Queues.JournalBytes));

        AddTable("timers", "pending", "pending timers", m => m.Status.Timers);
        Add("timers.overdue", "s", "For how long the earliest timer has been due; 0 except on the leader.", Overdue);
        AddTable("keys", "stored", "idempotency keys", m => m.Status.Keys);
    }

    /// <summary>Somebody listens to one of them.</summary>
    public bool Enabled => _ofNodes.Exists(gauge => gauge.Enabled) || _gauges.Exists(gauge => gauge.Enabled);

    private static Reading ProblemUnlessZero(long value) => Reading.Of(value, value != 0);

    // Whether a stream has a leader is known only from all of its members.
    private static IEnumerable<Reading> Roles(StreamStatus status) => RoleTags.Select(r => new Reading(
        r.Role == status.Role ? 1 : 0, r.Role == Role.Leader ? ReadingPriority.Presence : ReadingPriority.Detail, r.Tag));

    private static IEnumerable<Reading> Healths(StreamStatus status) => HealthTags.Select(
        h => Reading.Of(h.Health == status.Health ? 1 : 0, h.Health == status.Health && h.Health != StreamHealth.Healthy, h.Tag));

    private static IEnumerable<Reading> PeerLags(WatchedMember member) =>
        from peer in member.Status.Peers
        let lag = member.Status.Entries.Count(peer.Match, member.Status.LastEntry.Index)
        select Reading.Of(lag, lag > NotablePeerLag, TagOf(peer.Node));

    private static IEnumerable<Reading> PeersUp(WatchedMember member) =>
        from peer in member.Status.Peers
        let isUp = peer.State != nameof(PeerState.AnotherIncarnation) && !member.Silent.Contains(peer.Node)
        select Reading.Of(isUp ? 1 : 0, !isUp, TagOf(peer.Node));

    private static IEnumerable<Reading> Blocking(WatchedMember member) =>
        from node in member.Status.Membership.Members.Select(m => m.Id).Union(member.Status.BlockingNodes)
        where member.Member.Definition.IsDeclared
        let blocks = member.Status.BlockingNodes.Contains(node)
        select Reading.Of(blocks ? 1 : 0, blocks, TagOf(node));

    private static Tag TagOf(NodeId peer) => new("raftactors.peer.id", (long)peer.Value);

    private static IEnumerable<Reading> Queues(QueueSizes q)
    {
        (string Name, long Size)[] all =
        [
            ("waiting_for_leader", q.WaitingForLeader), ("forwarded", q.Forwarded), ("proposals", q.Waiters),
            ("journal_writes", q.JournalWrites), ("reads", q.Reads),
        ];
        return all.Select(queue => new Reading(queue.Size, Tag: new("raftactors.queue.name", queue.Name)));
    }

    private static IEnumerable<Reading> Overdue(WatchedMember member)
    {
        if (member.Status.Timers is { } timers)
        {
            long ticks = member.Status.Role == Role.Leader ? member.Date.UtcTicks - timers.NextDue ?? 0 : 0;
            long seconds = Math.Max(0, ticks / TimeSpan.TicksPerSecond);
            yield return Reading.Of(seconds, seconds >= NotableSecondsOverdue);
        }
    }

    private void AddTable(string name, string number, string what, Func<WatchedMember, TableUsage?> usage)
    {
        Add($"{name}.{number}", "{item}", $"The number of {what}.", m => usage(m)?.Count is { } count ? [new Reading(count)] : []);
        Add($"{name}.size", "By", $"The size of the {what}.", m => usage(m) is { } u ? [Reading.Of(u.Bytes, IsHalfFull(u))] : []);
        Add($"{name}.limit", "By", $"The size at which new {what} are refused.", m =>
            usage(m) is { } u ? [Reading.Of(u.Limit, IsHalfFull(u))] : []);

        static bool IsHalfFull(TableUsage table) => table.Bytes >= table.Limit / 2;
    }

    private void Add(string name, string unit, string description, Func<StreamStatus, Reading> read) =>
        Add(name, unit, description, (WatchedMember member) => [read(member.Status)]);

    private void Add(string name, string unit, string description, Func<WatchedMember, IEnumerable<Reading>> read) =>
        _gauges.Add(new StreamGauge(
            _meters, $"raftactors.{name}", unit, description, () => _members().Select(m => new MemberReadings(m.Member, read(m)))));

    private void AddForNodes(string name, string unit, string description, Func<IEnumerable<Measurement<long>>> read) =>
        _ofNodes.Add(_meters.First.CreateObservableGauge($"raftactors.{name}", read, unit, description));

    private void AddDisks(string name, string unit, string description, Func<Volume, long?> read) =>
        AddForNodes($"disk.{name}", unit, description, () =>
            from node in Nodes()
            from volume in node.Resources.Volumes
            let value = read(volume)
            where value is not null
            select new Measurement<long>(value.Value, node.Tag, new Tag("folder", volume.Kind)));

    private void AddFiles(string name, string description, Func<FileUsage, long> read) =>
        AddForNodes($"files.{name}", "{file}", description, () =>
            from node in Nodes()
            let usage = node.Resources.Files.Usage
            where usage is not null
            select new Measurement<long>(read(usage), node.Tag));

    private IEnumerable<(Tag Tag, NodeResources Resources)> Nodes() => _members()
        .Where(m => m.Resources is not null).DistinctBy(m => m.Resources)
        .Select(m => (new Tag(StreamContext.NodeTag, (long)m.Member.Self.Value), m.Resources!));

    private IEnumerable<Measurement<long>> BackupAges() =>
        from node in Nodes()
        where node.Resources.Backups is not null
        select new Measurement<long>((long)node.Resources.Backups!().Age.TotalSeconds, node.Tag);

    private IEnumerable<Measurement<long>> CountStreams() =>
        from node in _members().GroupBy(m => m.Member.Self)
        from health in HealthTags
        select new Measurement<long>(
            node.Count(m => m.Status.Health == health.Health), new Tag(StreamContext.NodeTag, (long)node.Key.Value), health.Tag);
}
