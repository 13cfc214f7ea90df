using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Admission;

/// <summary>
/// Decides from all that this node can see whether it may start on its log store, and whether an empty member may found its stream.
/// Finding nothing in the log store does not prove that there is nothing. The members' answers to each other are the other half of the
/// decision, which <c>FoundingSurvey</c> takes. See docs/reference/membership.md. Thread-safe.
/// </summary>
/// <remarks>
/// A veto only prevents founding. The member still joins a stream that another node holds, which is how an empty disk is healed. The
/// signs of lost data count while the log store holds no stream at all, so all streams of a node come to the same result, and one that a
/// deployment adds is founded beside the others.
/// </remarks>
internal sealed class NodeAdmission(RaftStreams node, StoredDataCheck stored, ILoggingAdapter log)
{
    /// <summary>The most streams that a message lists.</summary>
    private const int MaxNamed = 10;

    /// <summary>Names the stream of the replicated journal, which may start only after the application's start-up code.</summary>
    private const string JournalStreamKey = "akka.persistence.raft.stream";

    /// <summary>The declared streams that have been started in this actor system, whether or not they still run.</summary>
    private readonly ConcurrentDictionary<StreamId, bool> _started = new();

    /// <summary>Set when the paths have passed their check, before the first stream starts.</summary>
    private volatile Surroundings? _surroundings;
    private int _isRecorded;

    /// <summary>The streams of which the log store may have data, with the likeliest first.</summary>
    private IEnumerable<StreamId> KnownStreams => _started.Keys.Order().Concat(stored.Streams.Order());

    private bool IsRehearsal => CopyState.Of(node.ActorSystem).IsRehearsal;

    /// <summary>Called before a member's log store is opened or restored.</summary>
    /// <exception cref="RaftConfigurationException">A path would change with the working directory.</exception>
    /// <exception cref="DatabaseUnusableException">The volume that holds the data is not mounted, or the path is outdated.</exception>
    public void CheckStart(StreamDefinition member)
    {
        _surroundings ??= Survey(member.NodeId);
        if (member.IsDeclared)
        {
            _started[member.Id] = true;
        }
    }

    /// <summary>
    /// Returns the search for a veto, which the member runs while it is empty. It is null where there is nothing to search: on a copy, for
    /// a member that joins, for a tenant, whose catalog knows whether it is new, and on a node without any sign of earlier data.
    /// </summary>
    public Func<Task<FoundingVeto?>>? SearchFor(StreamDefinition member)
    {
        if (member is not { IsDeclared: true, Join: false } || CopyState.Of(node.ActorSystem).IsAlone)
        {
            return null;
        }

        BackupEvidence? backups = node.Settings.Backup is { } backup ? new(backup.Folder) : null;
        bool hasSigns = backups is not null || stored.Streams.Any() || IsRehearsal
            || _surroundings is { AbandonedLog: not null } or { Record.Exists: true } or { Former.Length: > 0 }
            || FindInSnapshots(member) is not null;
        return hasSigns ? () => Task.Run(() => FindVetoAsync(member, backups)) : null;
    }

    /// <summary>A member has stored a history, which the node must not forget. Writes the host's record in the background, once.</summary>
    public void OnHasData()
    {
        if (_surroundings is { Record: { } record, Name: var name } && !node.IsCopy && Interlocked.Exchange(ref _isRecorded, 1) == 0)
        {
            _ = OwnThread.Run(() => Attempt(record, () => record.Write(name)));
        }
    }

    /// <summary>A member's data was deleted on purpose. If it was the last, the empty log store is no sign of a loss.</summary>
    public async Task OnDeletedAsync(NodeId member)
    {
        if (_surroundings?.Record is { Exists: true } record && !node.All.Any()
            && !await HoldsAnyAsync(member, KnownStreams).ConfigureAwait(false))
        {
            Volatile.Write(ref _isRecorded, 0);
            await OwnThread.Run(() => Attempt(record, () => File.Delete(record.FilePath))).ConfigureAwait(false);
        }
    }

    private Surroundings Survey(NodeId self)
    {
        Config config = node.ActorSystem.Settings.Config;
        RunMode mode = RunModes.Of(node.ActorSystem, node.Settings);
        DataPaths.Check(config, node.Settings, mode);
        HostRecord? record = HostRecord.Of(config, node.Settings, mode);

        // Without a port, several nodes on one host may have the same ID and address.
        Address address = node.ActorSystem.Provider.DefaultAddress;
        string name = $"node {self} at {address.System}@{address.Host}:{address.Port}";
        HostRecord[] former = record is not null && mode == RunMode.Production && address.Port is not null ? record.OthersOf(name) : [];
        record?.RequireLatest(former);
        return new(name, record, former, DataPaths.FindAbandonedLog(config, node.Settings, self, mode));
    }

    private async Task<FoundingVeto?> FindVetoAsync(StreamDefinition member, BackupEvidence? backups)
    {
        try
        {
            if (IsRehearsal)
            {
                // Its data is that of a restore, and the other signs may be production's.
                bool isRestored = await HoldsAnyAsync(member.NodeId, KnownStreams).ConfigureAwait(false);
                return isRestored ? null : FoundingVeto.OfRehearsal(member.NodeId);
            }

            return await FindInBackupsAsync(member.NodeId, backups).ConfigureAwait(false)
                ?? await FindOnHostAsync(member.NodeId).ConfigureAwait(false)
                ?? FindInSnapshots(member)
                ?? await FindInLogStoreAsync(member).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // Whatever the file system or the journal throws, the member asks again.
            return FoundingVeto.OfFailure(member.NodeId, backups?.Folder, e.Message);
        }
    }

    private async Task<FoundingVeto?> FindInBackupsAsync(NodeId self, BackupEvidence? backups) =>
        backups is not null
        && await backups.ShowsLossAsync(IsDeclared, [.. _started.Keys], streams => HoldsAnyAsync(self, streams)).ConfigureAwait(false)
            ? FoundingVeto.OfBackups(self, backups.Folder)
            : null;

    private async Task<FoundingVeto?> FindOnHostAsync(NodeId self)
    {
        FoundingVeto? veto = _surroundings switch
        {
            { AbandonedLog: { } folder } when !node.Settings.UnusedStreams.Contains(RaftSettings.AllStreams) && Directory.Exists(folder) =>
                FoundingVeto.OfAbandonedLog(self, folder),
            { Record: { Exists: true } record } => FoundingVeto.OfRecord(self, record.Place, record.FilePath),
            { Former: var former } when Array.Find(former, static record => record.Exists) is { } record =>
                FoundingVeto.OfRecord(self, record.Place, record.FilePath),
            _ => null,
        };
        return veto is null || await HoldsAnyAsync(self, KnownStreams).ConfigureAwait(false) ? null : veto;
    }

    /// <summary>The snapshots may be on another volume than the log. A new history would soon delete them.</summary>
    private FoundingVeto? FindInSnapshots(StreamDefinition member) =>
        DataPaths.FindSnapshots(node.ActorSystem.Settings.Config, member) is { } folder
            ? FoundingVeto.OfSnapshots(member.NodeId, folder)
            : null;

    /// <summary>Data that no stream claims may be that of this stream under its former name or ID.</summary>
    private async Task<FoundingVeto?> FindInLogStoreAsync(StreamDefinition member)
    {
        // Code that gives out IDs itself may start and stop its streams at any time.
        bool mayBeRenamed = IsDeclaredAhead(member.Id) || (member.Name is { } name && member.Id == RaftSettings.IdOf(name));
        if (!mayBeRenamed)
        {
            return null;
        }

        List<StreamId> unclaimed = [];
        foreach (StreamId stream in stored.Streams.Where(stream => !IsClaimed(stream)).Order().TakeWhile(_ => unclaimed.Count < MaxNamed))
        {
            if (await HoldsAnyAsync(member.NodeId, [stream]).ConfigureAwait(false))
            {
                unclaimed.Add(stream);
            }
        }

        return unclaimed.Count == 0 ? null : FoundingVeto.OfUnclaimedData(member.NodeId, member.Label, unclaimed);
    }

    private bool IsClaimed(StreamId stream) => IsDeclared(stream) || node.Environment.Catalogs.OwnerOf(stream) is not null
        || node.Settings.UnusedStreams.Any(unused => Means(unused, stream));

    /// <summary>An element of <c>unused-streams</c> is an ID, or the name of a stream, or that of a catalog with its tenants.</summary>
    private static bool Means(string unused, StreamId stream) => unused == RaftSettings.AllStreams || unused == stream.ToString()
        || RaftSettings.IdOf(unused) == stream
        || (!unused.All(char.IsAsciiDigit) && CatalogKey.Of(unused, CatalogState.DefaultFirstId(unused)).Contains(stream));

    private bool IsDeclared(StreamId stream) => _started.ContainsKey(stream) || IsDeclaredAhead(stream);

    private bool IsDeclaredAhead(StreamId stream) => node.Environment.Absent.Declares(stream)
        || node.Settings.Streams.Any(configured => configured.Id == stream)
        || (node.ActorSystem.Settings.Config.GetString(JournalStreamKey, null) is { } journal && RaftSettings.IdOf(journal) == stream);

    /// <summary>True if the log store has data of at least one of these streams.</summary>
    private async Task<bool> HoldsAnyAsync(NodeId self, IEnumerable<StreamId> streams)
    {
        foreach (StreamId stream in streams.Distinct())
        {
            string id = PersistenceIds.Of(stream, self);
            if (!await JournalUse.IsUnusedAsync(node.ActorSystem, node.Environment.JournalPlugin, id).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    private void Attempt(HostRecord record, Action change)
    {
        try
        {
            change();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            FoundingLogLines.NoHostRecord(log, record.FilePath, e.Message.TrimEnd('.'));
        }
    }

    /// <summary>What the node has found outside of its log store.</summary>
    /// <param name="Name">What the host's records call this node.</param>
    /// <param name="Record">Where the host notes that the log store has held data; null if it does not.</param>
    /// <param name="Former">The host's records of this node at other paths.</param>
    /// <param name="AbandonedLog">A write-ahead log that the node may have used before; null if there is none.</param>
    private sealed record Surroundings(string Name, HostRecord? Record, HostRecord[] Former, string? AbandonedLog);
}
