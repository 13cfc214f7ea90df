using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>
/// Compares what the journal holds with what is started on it. A stream looks only under its own persistence id, so after an edit of the
/// node id, the stream id, the path or the plugin it would find nothing and begin empty. Thread-safe.
/// </summary>
internal sealed class StoredDataCheck(ActorSystem system, RaftSettings settings)
{
    private const string WalDirectory = "raft-actors.journal.wal.directory";
    private const int MaxNamed = 10;

    /// <summary>The time that an application has to start its other streams before their data is called unused.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(3);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(RaftStreams));
    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly HashSet<NodeId> _nodes = [];
    private readonly ConcurrentDictionary<StreamId, bool> _started = new();
    private JournalInventory? _inventory;
    private ILookup<StreamId, NodeId>? _stored;
    private bool _looksForUnused;

    /// <summary>Completes synchronously for journals that cannot be listed.</summary>
    /// <exception cref="DatabaseUnusableException">The journal belongs to another node.</exception>
    public async ValueTask RunAsync(StreamDefinition definition, CancellationToken cancellationToken)
    {
        (StreamId stream, NodeId node) = (definition.Id, definition.NodeId);
        await _one.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_stored is null)
            {
                _inventory = JournalInventory.Of(system, settings);
                _stored = await ReadAsync(cancellationToken).ConfigureAwait(false);
                ReportEmpty(node);
            }
            else if (!OtherOwner(stream, node).IsNone)
            {
                // That node's data may have been deleted meanwhile.
                _stored = await ReadAsync(cancellationToken).ConfigureAwait(false);
            }

            if (OtherOwner(stream, node) is { IsNone: false } owner)
            {
                throw new DatabaseUnusableException(
                    $"{_inventory!.Place} belongs to node {owner}, and this is node {node}. Its data is intact: "
                    + "correct the node id or the data path, so that each node starts on its own data.");
            }

            _nodes.Add(node);
            NoteStart(stream, _stored, mayBeRenamed: definition.IsDeclared);
        }
        finally
        {
            _one.Release();
        }
    }

    private async ValueTask<ILookup<StreamId, NodeId>> ReadAsync(CancellationToken cancellationToken)
    {
        string[] ids = _inventory is null ? [] : await _inventory.ReadAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        return ids.Where(id => !PersistenceIds.NodeOf(id).IsNone).ToLookup(PersistenceIds.StreamOf, PersistenceIds.NodeOf);
    }

    // Code may run several members, or give each stream another node id. A configured node id holds for the whole journal.
    private NodeId OtherOwner(StreamId stream, NodeId node)
    {
        IEnumerable<NodeId> owners = _stored!.Contains(stream) || node != settings.NodeId ? _stored[stream] : _stored.SelectMany(s => s);
        return owners.Any(owner => owner == node || _nodes.Contains(owner)) ? NodeId.None : owners.FirstOrDefault();
    }

    private void ReportEmpty(NodeId node)
    {
        if (_stored!.Count > 0)
        {
            return;
        }

        if (_inventory is not null)
        {
            FoundingLogLines.EmptyJournal(_log, node, _inventory.Place, _inventory.IsRelative && !DevelopmentMode.IsOn(system));
        }

        if (system.Settings.Config.GetString(WalDirectory, null) is { Length: > 0 } wal && Directory.Exists(wal)
            && !string.Equals(Path.GetFullPath(wal), _inventory?.Place, StringComparison.Ordinal))
        {
            FoundingLogLines.UnusedLog(_log, node, JournalInventory.PluginOf(system.Settings.Config, settings), Path.GetFullPath(wal));
        }
    }

    private void NoteStart(StreamId stream, ILookup<StreamId, NodeId> stored, bool mayBeRenamed)
    {
        if (stored.Contains(stream))
        {
            _started[stream] = true;
        }
        else if (mayBeRenamed && stored.Count > _started.Count && !_looksForUnused)
        {
            _looksForUnused = true;
            system.Scheduler.Advanced.ScheduleOnce(StartTime, () =>
            {
                StreamId[] unused = [.. stored.Select(s => s.Key).Where(id => !_started.ContainsKey(id)).Order().Take(MaxNamed)];
                if (unused.Length > 0)
                {
                    FoundingLogLines.NewBesideIdle(_log, stream, _inventory!.Place, string.Join(", ", unused));
                }
            });
        }
    }
}
