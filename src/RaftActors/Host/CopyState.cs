using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Threads;

namespace RaftActors.Internal.Host;

/// <summary>Whether this node is a copy, belongs to a rehearsal, or is neither, by its <see cref="CopyMarker"/>. Thread-safe.</summary>
[LogCategory("RaftActors.Backup")]
internal sealed class CopyState(ActorSystem system) : IExtension
{
    private readonly Lock _gate = new();
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(CopyState));
    private volatile CopyMarker? _marker;
    private volatile RestoreAs _configured = new(Purpose: null);
    private string _stateDirectory = "";

    /// <summary>1 while the marker of a rehearsal is being written, and for good once the node is known to be no part of one.</summary>
    private int _isAdopting;

    /// <summary>False for a node of production.</summary>
    public bool IsMarked => _marker is not null;

    /// <summary>The node is a copy for reading, which is a cluster of its own.</summary>
    public bool IsAlone => _marker is { IsRehearsal: false };

    public bool IsRehearsal => _marker is { IsRehearsal: true };

    /// <summary>The parts of the application that act on the world are off.</summary>
    public bool RunsNoJobs => IsAlone || (IsRehearsal && !_configured.AllowsJobs);

    public static CopyState Of(ActorSystem system) => system.WithExtension<CopyState, Provider>();

    /// <summary>Reads the marker when the node starts. It blocks.</summary>
    /// <exception cref="RaftConfigurationException">The marker cannot be read, or the settings contradict it.</exception>
    public void Load(RaftSettings settings, string? stateDirectory)
    {
        lock (_gate)
        {
            _configured = settings.RestoreAs;
            _stateDirectory = stateDirectory ?? "";
            _marker = CopyMarker.Find(_stateDirectory);
            if (_marker is { IsRehearsal: false } copy)
            {
                copy.Check(settings.Nodes);
                BackupLogLines.IsCopy(_log, copy.Node, copy.Address);
                return;
            }

            if (settings.Restore is null)
            {
                RequireConfiguredPurpose();
            }
            else if (_configured.Purpose is { } purpose)
            {
                // Parts of the application ask before the restore has ended. No stream starts unless that makes the answer true.
                _marker = CopyMarker.For(purpose);
            }

            LogIfRehearsal();
        }
    }

    /// <summary>For a start that restores nothing: checks the setting against the marker, or marks an empty node. It blocks.</summary>
    /// <exception cref="RaftConfigurationException">The node's data has another purpose.</exception>
    public void RequireConfiguredPurpose()
    {
        bool isStoredRehearsal = CopyMarker.Find(_stateDirectory) is not null;
        if (_configured.Purpose == RestorePurpose.Production && isStoredRehearsal)
        {
            throw new RaftConfigurationException(
                RestoreAs.Key,
                "production",
                "is wrong for this node, whose data is that of a rehearsal, and never becomes production. Remove the setting. For "
                + "production, restore again: with another time in Raft:RestoreUntil, or into an empty data folder");
        }

        if (_configured.Purpose == RestorePurpose.Rehearsal && !isStoredRehearsal)
        {
            RequireNoProductionData();
            Prepare(_stateDirectory, CopyMarker.Rehearsal);
        }
    }

    /// <summary>Keeps a rehearsal out of production's data folder, in which production would later find the rehearsal. It blocks.</summary>
    /// <exception cref="RaftConfigurationException">A node of production has used the folder.</exception>
    public void RequireNoProductionData()
    {
        if (CopyMarker.Find(_stateDirectory) is null && CopyMarker.IsUsed(_stateDirectory))
        {
            throw new RaftConfigurationException(
                RestoreAs.Key,
                "rehearsal",
                "is wrong for this node, whose data is that of production. Remove the setting, or rehearse in an empty data folder");
        }
    }

    /// <inheritdoc cref="CopyMarker.Prepare"/>
    public void Prepare(string stateDirectory, CopyMarker? copy)
    {
        lock (_gate)
        {
            CopyMarker.Prepare(stateDirectory, copy);
            _marker = copy;
        }
    }

    /// <summary>The definition that a stream runs with on this node. It may have been confined before.</summary>
    public StreamDefinition Confine(StreamDefinition stream) =>
        _marker is { } marker && stream is { IsInCopy: false, IsInRehearsal: false } ? marker.Confine(stream, RunsNoJobs) : stream;

    /// <summary>
    /// A member of a rehearsal has addressed this node, which joins or has a new disk. The node stores the marker, and then restarts its
    /// members. Until then those take no frame of the rehearsal, so its data never is on a node without the marker.
    /// </summary>
    public void AdoptRehearsal()
    {
        if (Volatile.Read(ref _isAdopting) == 1 || !system.TryGetExtension(out RaftStreams node))
        {
            return;
        }

        // A member that is still recovering may have data. The peer sends again.
        if (node.Ordered.All(static member => member.Link.Gate.HasRun) && Interlocked.Exchange(ref _isAdopting, 1) == 0)
        {
            _ = AdoptAsync(node);
        }
    }

    private async Task AdoptAsync(RaftStreams node)
    {
        // A rehearsal that lists an address of production must not switch that node's jobs off.
        bool hasData = node.Ordered.Any(static member => member.Link.Status.Identity.Stream.IsGiven);
        if (hasData || IsAlone || _configured.Purpose == RestorePurpose.Production)
        {
            string reason = hasData ? "it has the data of another cluster" : "Raft:RestoreAs says that it is production";
            BackupLogLines.RehearsalRefused(_log, reason);
            return;
        }

        try
        {
            await OwnThread.Run(() => CopyMarker.Rehearsal.Write(_stateDirectory)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is BackupException or RaftConfigurationException)
        {
            BackupLogLines.RehearsalRefused(_log, e.Message);
            await Task.Delay(node.Settings.Remoting.LogInterval).ConfigureAwait(false);
            Volatile.Write(ref _isAdopting, 0);
            return;
        }

        _marker = CopyMarker.Rehearsal;
        LogIfRehearsal();
        foreach (RaftStream member in node.Ordered)
        {
            member.Link.Gate.Stream.Tell(new RehearsalMet());
        }
    }

    private void LogIfRehearsal()
    {
        if (IsRehearsal)
        {
            BackupLogLines.IsRehearsal(_log, CopyMarker.RehearsalReason(RunsNoJobs));
        }
    }

    private sealed class Provider : ExtensionIdProvider<CopyState>
    {
        public override CopyState CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
