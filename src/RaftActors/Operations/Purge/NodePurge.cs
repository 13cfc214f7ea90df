using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Members.Snapshots;
using Finding = RaftActors.Internal.Operations.Purge.PurgeReport.Finding;

namespace RaftActors.Internal.Operations.Purge;

/// <summary>One step of one purge on this node: for each of its members, and then for the write-ahead log that they share.</summary>
/// <param name="node">This node.</param>
/// <param name="step">What to do.</param>
/// <param name="only">The name or id of a stream; empty for all.</param>
internal sealed class NodePurge(RaftStreams node, NodePurge.Step step, string only)
{
    private const int MaxParallel = 8;
    private const int MaxFindings = 40;
    private const int MaxReasonLength = 400;

    // See WalJournal.Purge, and JournalInventory for why it is a string.
    private const string WalRequest = "purge";

    private readonly Lock _gate = new();
    private readonly Dictionary<RaftStream, Finding[]> _done = [];
    private Finding[]? _ofNode;
    private RaftStream[] _members = [];
    private RaftStream[] _all = [];
    private uint[] _nodes = [];

    public enum Step
    {
        Preview,
        Prepare,
        Purge,
    }

    /// <summary>When it is run again, it only takes up the replicas that have come or gone since.</summary>
    public async Task RunAsync()
    {
        (string[] absent, RaftStream[] all) = (node.Environment.Absent.Names, node.Ordered);
        if (_ofNode is not null && all.SequenceEqual(_all))
        {
            return;
        }

        IReadOnlyList<StreamStatus> statuses = await node.ProbeAsync().ConfigureAwait(false);
        RaftStream[] open;
        lock (_gate)
        {
            _nodes = [.. statuses.SelectMany(s => s.Membership.Members.Concat(s.Membership.Outgoing)).Select(m => m.Id.Value).Distinct()];
            (_all, _members) = (all, Array.FindAll(all, s => only is "" || s.Definition.Name == only || $"{s.Id}" == only));
            open = [.. _members.Where(member => !_done.ContainsKey(member))];
        }

        ConcurrentQueue<RaftStream> queue = new(open);
        await Task.WhenAll(Enumerable.Range(0, MaxParallel).Select(_ => WorkAsync(queue))).ConfigureAwait(false);
        Finding[] ofNode = step == Step.Prepare ? [] : await PurgeSharedAsync(absent).ConfigureAwait(false);
        lock (_gate)
        {
            // The catalog removes the data of a replica that it has moved or deleted, and the next run sees what is left of it.
            (_ofNode, _members) = (ofNode, [.. _members.Intersect(node.Ordered)]);
        }

        if (step == Step.Purge)
        {
            ILoggingAdapter log = Logging.GetLogger(node.ActorSystem, typeof(RaftStreams));
            PurgeLogLines.Purged(log, node.NodeId, open.Length);
            Array.ForEach(Report(isRunning: false).Findings, found => PurgeLogLines.Remains(log, node.NodeId, found.Place, found.Reason));
        }
    }

    /// <summary>Thread-safe.</summary>
    public PurgeReport Report(bool isRunning)
    {
        lock (_gate)
        {
            Finding[] all = isRunning ? [] : [.. _members.SelectMany(member => _done[member]).Distinct(), .. _ofNode!];
            Finding[] shown = [.. all.OrderBy(f => f.IsOutOfReach).Take(MaxFindings)
                .Select(f => f with { Reason = f.Reason[..Math.Min(f.Reason.Length, MaxReasonLength)] })];
            int done = _members.Count(_done.ContainsKey);
            return new(isRunning, done, _members.Length, shown, all.Length - shown.Length) { Members = _nodes };
        }
    }

    private static IEnumerable<string> FoldersIn(string? parent, string pattern) =>
        Directory.Exists(parent) ? Directory.GetDirectories(parent, pattern) : [];

    private async Task WorkAsync(ConcurrentQueue<RaftStream> queue)
    {
        while (queue.TryDequeue(out RaftStream? stream))
        {
            MemberPurge member = new(stream, SnapshotStorage.Of(stream.Link, node.Environment, node.ActorSystem));
            Finding[] found = await (step switch
            {
                Step.Preview => member.PreviewAsync(),
                Step.Prepare => member.PrepareAsync(),
                _ => member.RunAsync(),
            }).ConfigureAwait(false);
            lock (_gate)
            {
                _done[stream] = found;
            }
        }
    }

    /// <summary>
    /// Whether the purge may concern the stream or catalog with this name, which does not run now. The ID of such a stream is not known,
    /// so an ID that matches no running stream may be that of any of them.
    /// </summary>
    private bool MayBeMeant(string absent)
    {
        bool isUnknownId = _members is [] && only.All(char.IsAsciiDigit);
        return only is "" || only == absent || only.Split('/')[0] == absent || isUnknownId;
    }

    private async Task<Finding[]> PurgeSharedAsync(string[] absentBefore)
    {
        ActorSystem system = node.ActorSystem;
        string plugin = LogStores.JournalOf(system.Settings.Config);
        JournalInventory? journal = JournalInventory.Of(system, node.Settings);
        List<Finding> found =
        [
            .. absentBefore.Union(node.Environment.Absent.Names).Where(MayBeMeant)
                .Select(name => new Finding($"stream {name}", $"{AbsentStreams.Cause}. Purge again when it runs")),
        ];
        if (!JournalInventory.IsWal(system.Settings.Config, plugin))
        {
            found.Add(new($"journal {plugin}", "rows get deleted, and their bytes are up to its database") { IsOutOfReach = true });
        }
        else if (step == Step.Purge && await PurgeWalAsync(plugin).ConfigureAwait(false) is [_, ..] failure)
        {
            found.Add(new("the write-ahead log", failure));
        }

        if (StoreFolder.OfSnapshots(system.Settings.Config, node.Environment.SnapshotPlugin) is null)
        {
            found.Add(new("the snapshot store", "old snapshots get deleted, and their bytes are up to its plugin") { IsOutOfReach = true });
        }

        found.AddRange(InBackupFolder());
        HashSet<string> running = [.. node.Ordered.Select(member => PersistenceIds.Of(member.Id, member.NodeId))];
        found.AddRange(
            from id in await (journal?.ReadAsync() ?? Task.FromResult<string[]>([])).ConfigureAwait(false)
            where !PersistenceIds.NodeOf(id).IsNone && !running.Contains(id) && (only is "" || only == $"{PersistenceIds.StreamOf(id)}")
            select new Finding(
                $"stream {PersistenceIds.StreamOf(id)}", "the node has its data, but does not run it. Start it, or call DeleteDataAsync"));
        found.AddRange(await Task.Run(() => FoldersIn(node.Environment.StateDirectory, "*-state")
            .SelectMany(state => FoldersIn(state, "foreign-*")).Concat(FoldersIn(journal?.Place, "damaged-*"))
            .Select(folder => new Finding($"folder {folder}", "it was set aside, and is never changed. Delete it if nobody needs it"))
            .ToArray()).ConfigureAwait(false));
        return [.. found];
    }

    private IEnumerable<Finding> InBackupFolder()
    {
        if (node is not { ContinuousBackup: { } backups, Settings.Backup: { } settings })
        {
            yield break;
        }

        DateTime erased = (node.Environment.Clock.Date + settings.ErasedAfter).UtcDateTime;
        string until = erased.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
        yield return new($"the backup folder {settings.Folder}", $"its files keep the data until {until} UTC, if the backups go on working")
        {
            IsOutOfReach = true,
        };
        foreach (string foreign in backups.ForeignFolders)
        {
            yield return new(
                $"folder {Path.Combine(settings.Folder, foreign)}",
                "it has the backups of an earlier or another cluster, which never expire. Delete it if nobody needs it")
            {
                IsOutOfReach = true,
            };
        }
    }

    /// <summary>Returns the reason for a failure, or an empty text.</summary>
    private async Task<string> PurgeWalAsync(string plugin)
    {
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(node.ActorSystem).JournalFor(plugin);
        return await journal.Ask<string>(WalRequest, TimeSpan.FromHours(1)).ConfigureAwait(false);
    }
}
